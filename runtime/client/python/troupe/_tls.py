"""The client's TLS settings, and explanations of failed handshakes."""

import os

from . import _lazy

File = str | os.PathLike[str]


def is_switched_off() -> bool:
    return os.environ.get("TROUPE_TLS") in ("false", "0")


def new_context(ca: File | None, certificate: File | None, key: File | None,
                password: str | None) -> "_lazy.ssl.SSLContext":
    """Verifies servers and their host names, with `ca`, TROUPE_TLS_CA or the system's CAs."""
    origin = "tls_ca"
    if ca is None and not is_switched_off():
        origin, ca = "TROUPE_TLS_CA", os.environ.get("TROUPE_TLS_CA") or None
    if certificate is None and (key is not None or password is not None):
        raise ValueError("tls_key and tls_password need tls_certificate")
    if "" in (ca, certificate, key):  # An empty tls_ca would mean the system's CAs.
        raise ValueError("the name of a TLS file is empty")
    if any("-----BEGIN" in str(file) for file in (ca, certificate, key)):
        raise ValueError("PEM text was given in place of a file's name; write it to a file")
    try:
        context = _lazy.ssl.create_default_context(cafile=ca)
    except OSError as error:
        raise ValueError(f"{origin}: cannot load PEM certificates from {ca}: {error}") from error
    if certificate is not None:
        try:
            # Without a password, OpenSSL would ask for one at the terminal.
            context.load_cert_chain(certificate, key, password or "")
        except OSError as error:
            raise ValueError(f"cannot load the certificate {certificate} with the key in "
                             f"{key or certificate}: {error}; both must be PEM and belong "
                             "together, and an encrypted key needs tls_password") from error
    return context


def rejection(error: Exception) -> str | None:
    """Explains an error by which either side has rejected the handshake, else returns None."""
    if message := getattr(error, "verify_message", None):  # An SSLCertVerificationError.
        advice = ("connect by a name that the certificate contains"
                  if "mismatch" in message else "check tls_ca")
        return f"the server's certificate is not trusted ({message}); {advice}"
    reason = getattr(error, "reason", None) or ""
    if reason == "WRONG_VERSION_NUMBER":
        return "the port does not speak TLS; use http://, or set its option `tls`"
    if reason.endswith("ALERT_CERTIFICATE_REQUIRED"):
        return "the server requires a client certificate; pass tls_certificate and tls_key"
    if reason.endswith("ALERT_INTERNAL_ERROR"):
        return "the server has a fault, such as an expired tls_crl; its log has the reason"
    if "ALERT" in reason and ("CERTIFICATE" in reason or reason.endswith("UNKNOWN_CA")):
        cause = reason.partition("ALERT_")[2].lower().replace("_", " ")
        return f"the server has rejected the client certificate ({cause}); check tls_certificate"
    return None
