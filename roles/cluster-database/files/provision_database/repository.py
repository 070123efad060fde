"""Translates a restic location into pgBackRest's options. Pure."""

import posixpath
from urllib.parse import urlsplit

from .host import Json, Refusal

_FIX = "set cluster_database_repository to a shared directory or an s3:, azure: or gs: location"


def repository_options(repository: Json) -> dict[str, str]:
    """Raises Refusal with the reason if there is no location that pgBackRest can use."""
    location, environment = repository["location"], repository["environment"]
    kind, _, rest = location.partition(":")
    if location == "":
        raise Refusal(
            "backup_repository is not set, and the built-in repository cannot hold databases: "
            "set it, with backup_password"
        )
    if location.startswith("/"):
        options, prefix = {"type": "posix"}, location
    elif kind == "s3":
        options, prefix = _s3(rest, environment)
    elif kind == "azure":
        container, _, prefix = rest.partition(":")
        key, token = environment.get("AZURE_ACCOUNT_KEY"), environment.get("AZURE_ACCOUNT_SAS", "")
        options = {
            "type": "azure",
            "azure-container": container,
            "azure-account": environment.get("AZURE_ACCOUNT_NAME", ""),
            "azure-key-type": "shared" if key else "sas",
            "azure-key": key or token,
        }
    elif kind == "gs":
        bucket, _, prefix = rest.partition(":")
        key = environment.get("GOOGLE_APPLICATION_CREDENTIALS")
        options = {
            "type": "gcs",
            "gcs-bucket": bucket,
            **({"gcs-key": key} if key else {"gcs-key-type": "auto"}),
        }
    else:
        raise Refusal(f"pgBackRest cannot use a {kind}: location: {_FIX}")
    if "RESTIC_CACERT" in environment and options["type"] != "posix":
        options["storage-ca-file"] = environment["RESTIC_CACERT"]
    return {
        **options,
        "path": posixpath.normpath(f"/{prefix.strip('/')}/postgres/{repository['keyId']}").replace("//", "/"),
        "cipher-type": "aes-256-cbc",
        "cipher-pass": repository["key"],
    }


def _s3(address: str, environment: Json) -> tuple[dict[str, str], str]:
    url = urlsplit(address if "://" in address else f"https://{address.lstrip('/')}")
    if url.scheme != "https":
        raise Refusal(f"pgBackRest reaches S3 only through HTTPS: {_FIX}")
    bucket, _, prefix = url.path.lstrip("/").partition("/")
    host = url.hostname or ""
    labels = host.split(".")
    named_region = labels[1] if host.endswith(".amazonaws.com") and len(labels) == 4 else "us-east-1"
    region = environment.get("AWS_DEFAULT_REGION", named_region)
    credentials = {
        option: environment[variable]
        for option, variable in [
            ("s3-key", "AWS_ACCESS_KEY_ID"),
            ("s3-key-secret", "AWS_SECRET_ACCESS_KEY"),
            ("s3-token", "AWS_SESSION_TOKEN"),
        ]
        if variable in environment
    }
    return {
        "type": "s3",
        # Unlike restic, pgBackRest does not follow the global endpoint to the bucket's region.
        "s3-endpoint": f"s3.{region}.amazonaws.com" if host == "s3.amazonaws.com" else host,
        "storage-port": str(url.port or 443),
        "s3-bucket": bucket,
        "s3-region": region,
        "s3-uri-style": "path",
        **(credentials or {"s3-key-type": "auto"}),
    }, prefix
