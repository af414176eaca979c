# SPDX-License-Identifier: Apache-2.0
"""Releases of a site in Debian's Django and gunicorn. Each release reads a column that only its own migration adds.

Each migration and each starting replica reports to the Monitor, and goes on when that answers. So a test can hold a release in a phase.
"""

import collections
import contextlib
import functools
import http.server
import threading

import netns
import real_images
import registry

PACKAGES = "django=python3-django,python3-psycopg2,gunicorn"
MONITOR = (netns.SUBNET + "1", 5001)
SETTINGS = """
SECRET_KEY, ALLOWED_HOSTS, INSTALLED_APPS, ROOT_URLCONF = "-", ["*"], ["blog"], "blog.urls"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "postgres", "USER": "postgres",
                         "PASSWORD": open("/run/secrets/db_password").read().strip(), "CONN_MAX_AGE": None}}
"""
REPORT = f"""
import urllib.request

def report(event):
    urllib.request.urlopen("http://{MONITOR[0]}:{MONITOR[1]}/" + event).close()
"""
URLS = """
from django.http import HttpResponse
from django.urls import path
from blog.models import Visit

urlpatterns = [path("", lambda request: HttpResponse(f"Blog %d visit {Visit.objects.create().id}"))]
"""
WSGI = """
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.db.migrations.executor import MigrationExecutor
from blog import report

application = get_wsgi_application()
executor = MigrationExecutor(connection)
is_ahead = executor.migration_plan(executor.loader.graph.leaf_nodes())
connection.close()
report(("ahead" if is_ahead else "start") + "/%d")
"""
CREATE = 'migrations.CreateModel("Visit", [("id", models.AutoField(primary_key=True))])'
MIGRATION = """
from django.db import migrations, models
from blog import report

class Migration(migrations.Migration):
    dependencies = %r
    operations = [%s]
"""


def make_layers():
    return real_images.make_layers(PACKAGES, real_images.LEFT_OUT.replace("python3[^/]*|", ""))


def list_files(release):
    columns = "".join(f"    of_{number} = models.IntegerField(null=True)\n" for number in range(1, release + 1))
    yield from [("srv/blog/__init__.py", REPORT), ("srv/blog/migrations/__init__.py", ""), ("srv/blog/settings.py", SETTINGS),
                ("srv/blog/urls.py", URLS % release), ("srv/blog/wsgi.py", WSGI % release),
                ("srv/blog/models.py", "from django.db import models\nclass Visit(models.Model):\n" + columns),
                ("srv/blog/migrations/m0.py", MIGRATION % ([], CREATE))]
    for number in range(1, release + 1):
        operations = (f'migrations.RunPython(lambda *_: report("migrate/{number}")), '
                      f'migrations.AddField("Visit", "of_{number}", models.IntegerField(null=True))')
        yield f"srv/blog/migrations/m{number}.py", MIGRATION % ([("blog", f"m{number - 1}")], operations)


@functools.cache
def read_layers():
    return [(make_layers() / name).read_bytes() for name in ("base", "django")]


def push(target, release):
    """Pushes blog:latest, which has no health check, and returns its digest."""
    return target.push("blog", "latest", [*read_layers(), registry.make_layer(list(list_files(release)))], User="www-data",
                       Cmd=["gunicorn", "--preload", "--bind=0.0.0.0:8000", "blog.wsgi"],
                       Env=["PATH=" + real_images.PATH, "PYTHONPATH=/srv", "DJANGO_SETTINGS_MODULE=blog.settings"])["digest"]


class Monitor:
    """Counts the events `migrate/N`, `start/N` and `ahead/N`. The last is a replica that has started without its migration."""

    def __init__(self, lab):
        self.counts = collections.Counter()
        self.failing = set()  # the events whose processes crash
        self.held = {}  # event -> the count up to which it still passes
        self.changed = threading.Condition()
        answer = self.answer

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                with contextlib.suppress(ConnectionError):  # a held process was killed
                    self.send_response_only(answer(self.path[1:]))
                    self.end_headers()

        server = lab.stack.enter_context(http.server.ThreadingHTTPServer(MONITOR, Handler))
        threading.Thread(target=server.serve_forever).start()
        lab.stack.callback(server.shutdown)

    def answer(self, event):
        with self.changed:
            self.counts[event] += 1
            number = self.counts[event]
            self.changed.notify_all()
            self.changed.wait_for(lambda: number <= self.held.get(event, number))
            return 500 if event in self.failing else 200

    @contextlib.contextmanager
    def holding(self, event, passing=0):
        """Holds the processes that report the event, except the next `passing`."""
        with self.changed:
            self.held[event] = self.counts[event] + passing
        try:
            yield
        finally:
            with self.changed:
                del self.held[event]
                self.changed.notify_all()

    def wait_until_held(self, event):
        with self.changed:
            assert self.changed.wait_for(lambda: self.counts[event] > self.held[event], 300), f"no {event} after {self.counts}"
