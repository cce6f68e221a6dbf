"""The exceptions."""


class Error(Exception):
    """The base class of idgen's exceptions."""

    __module__ = "idgen"


class InvalidError(Error, ValueError):
    """An argument, configuration file or environment variable is invalid."""

    __module__ = "idgen"


class UnavailableError(Error):
    """No id is available at the moment, for example because the store is unreachable. A retry may help."""

    __module__ = "idgen"


class RefusedError(Error):
    """An operator must act, for example because the layout has expired or a sequence is stopped."""

    __module__ = "idgen"


class ClosedError(Error):
    """The handle was closed."""

    __module__ = "idgen"
