"""Sends one failure with each Python client. Arguments: the URLs of the API and of OTLP, a trace id, and two syslog ports."""

import datetime
import logging
import logging.handlers
import socket
import sys

import elasticsearch
import elasticsearch.helpers
import logging_loki
import opensearchpy
import opensearchpy.helpers

web, otlp, trace, udp, tcp = sys.argv[1:]


def log_failure(name, handler):
    logger = logging.getLogger(name)
    logger.addHandler(handler)
    try:
        {}["card"]
    except KeyError:
        logger.exception("payment failed trace_id=%s", trace)
    handler.close()


def document(level, message):
    now = datetime.datetime.now(datetime.timezone.utc)
    return {"@timestamp": now, "level": level, "message": message, "trace_id": trace}


log_failure("loki", logging_loki.LokiHandler(url=f"{web}/loki/api/v1/push", tags={"app": "python-loki", "shard": 1}, version="1"))
log_failure("udp", logging.handlers.SysLogHandler(("127.0.0.1", int(udp))))
log_failure("tcp", logging.handlers.SysLogHandler(("127.0.0.1", int(tcp)), socktype=socket.SOCK_STREAM))

client = elasticsearch.Elasticsearch(f"{web}/elasticsearch", http_compress=True)
assert client.ping() and client.info()["version"]["number"]
elasticsearch.helpers.bulk(client, [{"_index": "elasticsearch-py", **document("error", "payment failed")}])
client.index(index="elasticsearch-py", document=document("info", "single"))
opensearchpy.helpers.bulk(opensearchpy.OpenSearch(otlp), [{"_index": "opensearch-py", **document("error", "payment failed")}])
