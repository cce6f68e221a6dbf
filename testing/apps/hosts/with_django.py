"""The shop for uWSGI."""

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import include, path
from shop import order

settings.configure(
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["*"],
    INSTALLED_APPS=["django_prometheus"],
    MIDDLEWARE=[f"django_prometheus.middleware.Prometheus{when}Middleware" for when in ("Before", "After")],
)
application = get_wsgi_application()


def take_order(request, number):
    return HttpResponse(status=order(number))


urlpatterns = [path("order/<int:number>", take_order), path("", include("django_prometheus.urls"))]
