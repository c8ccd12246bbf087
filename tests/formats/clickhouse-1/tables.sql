CREATE DATABASE IF NOT EXISTS `outrigger`;

CREATE TABLE IF NOT EXISTS `outrigger`.logs (
    tenant LowCardinality(String) CODEC(ZSTD(1)),
    service LowCardinality(String) CODEC(ZSTD(1)),
    expires DateTime('UTC') CODEC(Delta, ZSTD(1)),
    words String CODEC(ZSTD(1)),
    time DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
    sequence UInt64 CODEC(Delta, ZSTD(1)),
    collector UInt32 CODEC(ZSTD(1)),
    stream UInt64 CODEC(ZSTD(1)),
    severity UInt8 CODEC(ZSTD(1)),
    body String CODEC(ZSTD(1)),
    body_kind UInt8 CODEC(ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_kinds Array(UInt8) CODEC(ZSTD(1)),
    observed DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
    severity_text LowCardinality(String) CODEC(ZSTD(1)),
    event_name LowCardinality(String) CODEC(ZSTD(1)),
    run UInt64 CODEC(ZSTD(1)),
    INDEX by_word if(empty(words), lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), words) TYPE text(tokenizer = splitByNonAlpha),
    INDEX by_trace trace_id TYPE bloom_filter(0.001) GRANULARITY 1,
    INDEX by_arrival sequence TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree()
PARTITION BY toDate(time)
ORDER BY (tenant, time)
TTL expires
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.spans (
    tenant LowCardinality(String) CODEC(ZSTD(1)),
    service LowCardinality(String) CODEC(ZSTD(1)),
    expires DateTime('UTC') CODEC(Delta, ZSTD(1)),
    words String CODEC(ZSTD(1)),
    time DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
    sequence UInt64 CODEC(Delta, ZSTD(1)),
    collector UInt32 CODEC(ZSTD(1)),
    stream UInt64 CODEC(ZSTD(1)),
    severity UInt8 CODEC(ZSTD(1)),
    body String CODEC(ZSTD(1)),
    body_kind UInt8 CODEC(ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    attribute_kinds Array(UInt8) CODEC(ZSTD(1)),
    duration Int64 CODEC(ZSTD(1)),
    parent_span_id FixedString(8) CODEC(ZSTD(1)),
    kind UInt8 CODEC(ZSTD(1)),
    status UInt8 CODEC(ZSTD(1)),
    added_attributes UInt8 CODEC(ZSTD(1)),
    run UInt64 CODEC(ZSTD(1)),
    INDEX by_word if(empty(words), lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), words) TYPE text(tokenizer = splitByNonAlpha),
    INDEX by_trace trace_id TYPE bloom_filter(0.001) GRANULARITY 1,
    INDEX by_arrival sequence TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree()
PARTITION BY toDate(time)
ORDER BY (tenant, time)
TTL expires
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.streams (
    tenant LowCardinality(String),
    signal LowCardinality(String),
    hour DateTime('UTC'),
    stream UInt64,
    resource String CODEC(ZSTD(1)),
    scope String CODEC(ZSTD(1)),
    expires DateTime('UTC'),
    copy UInt32
)
ENGINE = ReplacingMergeTree(expires)
PARTITION BY toMonday(hour)
ORDER BY (tenant, signal, hour, stream)
TTL expires
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.commits (
    tenant String,
    signal String,
    collector UInt32,
    run UInt64,
    next_sequence SimpleAggregateFunction(max, UInt64),
    first_time SimpleAggregateFunction(min, Int64),
    last_time SimpleAggregateFunction(max, Int64),
    longest SimpleAggregateFunction(max, Int64),
    expires SimpleAggregateFunction(max, DateTime('UTC')),
    copy UInt32
)
ENGINE = AggregatingMergeTree()
ORDER BY (tenant, signal, collector, run, copy)
TTL toDateTime(expires)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.collectors (
    collector UInt32,
    name String,
    complete_until Int64,
    seen DateTime64(3, 'UTC'),
    copy UInt32
)
ENGINE = ReplacingMergeTree(seen)
ORDER BY collector
TTL toDateTime(seen) + INTERVAL 30 DAY
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE VIEW IF NOT EXISTS `outrigger`.copies AS
SELECT toUInt32(arrayJoin(range(1))) AS copy;

CREATE VIEW IF NOT EXISTS `outrigger`.otel_logs AS
WITH (
    SELECT maxMap([run], [toUInt64(next_sequence)]) FROM `outrigger`.commits WHERE signal = 'logs'
) AS committed
SELECT tenant AS Tenant, time AS Timestamp, service AS ServiceName, stream AS StreamId,
    if(empty(trace_id), '', lower(hex(trace_id))) AS TraceId,
    if(empty(span_id), '', lower(hex(span_id))) AS SpanId,
    severity_text AS SeverityText, severity AS SeverityNumber, body AS Body, event_name AS EventName,
    attributes AS LogAttributes
FROM `outrigger`.logs
WHERE sequence < committed.2[indexOf(committed.1, run)] AND expires > now();

CREATE VIEW IF NOT EXISTS `outrigger`.otel_traces AS
WITH (
    SELECT maxMap([run], [toUInt64(next_sequence)]) FROM `outrigger`.commits WHERE signal = 'spans'
) AS committed
SELECT tenant AS Tenant, time AS Timestamp, service AS ServiceName, stream AS StreamId,
    if(empty(trace_id), '', lower(hex(trace_id))) AS TraceId,
    if(empty(span_id), '', lower(hex(span_id))) AS SpanId,
    if(empty(parent_span_id), '', lower(hex(parent_span_id))) AS ParentSpanId,
    body AS SpanName, duration AS Duration, attributes AS SpanAttributes,
    ['Unspecified', 'Internal', 'Server', 'Client', 'Producer', 'Consumer'][kind + 1] AS SpanKind,
    ['Unset', 'Ok', 'Error'][status + 1] AS StatusCode
FROM `outrigger`.spans
WHERE sequence < committed.2[indexOf(committed.1, run)] AND expires > now();

CREATE VIEW IF NOT EXISTS `outrigger`.schema_version AS
SELECT toUInt32(1) AS version;
INSERT INTO outrigger.logs VALUES ('default','shop','2095-06-11 19:46:40','결 제 declined 402 ','2026-12-30 19:46:40.000000000',1048576,3419781261,15326719058947281644,17,'결제 declined',1,unhex('0af7651916cd43dd8448eb211c80319c'),unhex('b7ad6b7169203331'),0,0,{'code':'402'},[3],'2026-12-30 21:52:18.589816145','','',17194501417690863325);
INSERT INTO outrigger.spans VALUES ('default','shop','2095-06-11 19:46:40','','2026-12-30 19:46:40.000000000',2097152,3419781261,15326719058947281644,17,'POST /pay',1,unhex('0af7651916cd43dd8448eb211c80319c'),unhex('b7ad6b7169203331'),0,0,{},[],250000000,'\0\0\0\0\0\0\0\0',2,2,0,11512809515462303897);
INSERT INTO outrigger.streams VALUES ('default','spans','2026-12-30 19:00:00',15326719058947281644,'{"service.name":"shop"}','{}','2095-06-11 21:46:40',0),('default','logs','2026-12-30 19:00:00',15326719058947281644,'{"service.name":"shop"}','{}','2095-06-11 21:46:40',0);
INSERT INTO outrigger.commits VALUES ('default','logs',3419781261,17194501417690863325,3145728,1798660000000000000,1798660000000000000,0,'2095-06-11 21:46:40',0),('default','spans',3419781261,11512809515462303897,3145728,1798660000000000000,1798660000000000000,250000000,'2095-06-11 21:46:40',0);
