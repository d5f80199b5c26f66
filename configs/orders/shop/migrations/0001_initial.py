from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True

    operations = [
        migrations.CreateModel("Order", [
            ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False,
                                       verbose_name="ID")),
            ("tenant", models.SlugField()),
            ("number", models.SlugField()),
            ("item", models.CharField(max_length=100)),
            ("parcel", models.TextField(blank=True)),
        ]),
        migrations.AddConstraint(
            "order", models.UniqueConstraint(fields=("tenant", "number"), name="unique_number")),
    ]
