# SPDX-License-Identifier: Apache-2.0
"""Releases of a site in Debian's Django and gunicorn. Each release reads a column that only its own migration adds."""

import real_images
import registry

PACKAGES = "django=python3-django,python3-psycopg2,gunicorn"
SETTINGS = """
SECRET_KEY, ALLOWED_HOSTS, INSTALLED_APPS, ROOT_URLCONF = "-", ["*"], ["blog"], "blog.urls"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "postgres", "USER": "postgres",
                         "PASSWORD": open("/run/secrets/db_password").read().strip()}}
"""
# A process that starts before its migration says so in each response.
URLS = """
from django.db import connection
from django.db.migrations.executor import MigrationExecutor
from django.http import HttpResponse
from django.urls import path
from blog.models import Visit

executor = MigrationExecutor(connection)
NAME = "Ahead" if executor.migration_plan(executor.loader.graph.leaf_nodes()) else "Blog"
urlpatterns = [path("", lambda request: HttpResponse(f"{NAME} %d, visit {Visit.objects.create().id}"))]
"""
WSGI = "from django.core.wsgi import get_wsgi_application\napplication = get_wsgi_application()\nimport blog.urls\n"
CREATE = 'migrations.CreateModel("Visit", [("id", models.AutoField(primary_key=True))])'
MIGRATION = """
from django.db import migrations, models

class Migration(migrations.Migration):
    dependencies = %r
    operations = [%s]
"""


def make_layers():
    return real_images.make_layers(PACKAGES, real_images.LEFT_OUT.replace("python3[^/]*|", ""))


def list_files(release):
    columns = "".join(f"    of_{number} = models.IntegerField(null=True)\n" for number in range(1, release + 1))
    yield from [("srv/blog/__init__.py", ""), ("srv/blog/migrations/__init__.py", ""), ("srv/blog/settings.py", SETTINGS),
                ("srv/blog/urls.py", URLS % release), ("srv/blog/wsgi.py", WSGI),
                ("srv/blog/models.py", "from django.db import models\nclass Visit(models.Model):\n" + columns),
                ("srv/blog/migrations/m0.py", MIGRATION % ([], CREATE))]
    for number in range(1, release + 1):
        operation = f'migrations.AddField("Visit", "of_{number}", models.IntegerField(null=True))'
        yield f"srv/blog/migrations/m{number}.py", MIGRATION % ([("blog", f"m{number - 1}")], operation)


def push(target, release, before="true"):
    """Pushes blog:latest, which has no health check. Its server starts after the command `before`."""
    layers = [(make_layers() / name).read_bytes() for name in ("base", "django")]
    target.push("blog", "latest", [*layers, registry.make_layer(list(list_files(release)))], User="www-data",
                Cmd=["sh", "-c", before + " && exec gunicorn --bind=0.0.0.0:8000 blog.wsgi"],
                Env=["PATH=" + real_images.PATH, "PYTHONPATH=/srv", "DJANGO_SETTINGS_MODULE=blog.settings"])
