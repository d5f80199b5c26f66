import os
import secrets

ALLOWED_HOSTS = ["localhost", "127.0.0.1"]
INSTALLED_APPS = ["shop"]
MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]
ROOT_URLCONF = "shop.urls"
# The shop signs nothing. Sessions would need the same key in all processes.
SECRET_KEY = os.environ.get("SECRET_KEY") or secrets.token_urlsafe(50)
USE_TZ = True
LOGGING = {"version": 1, "disable_existing_loggers": False,
           "handlers": {"stderr": {"class": "logging.StreamHandler"}},
           "root": {"handlers": ["stderr"], "level": "WARNING"}}

# PGHOST, PGPORT, PGUSER and PGPASSWORD choose the server and the login.
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "shop"}}
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"

TROUPE_URL = os.environ.get("TROUPE_URL", "127.0.0.1:2180")
