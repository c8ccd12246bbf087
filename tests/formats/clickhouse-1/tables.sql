CREATE DATABASE IF NOT EXISTS `outrigger`;

CREATE TABLE IF NOT EXISTS `outrigger`.logs (
    tenant LowCardinality(String) CODEC(ZSTD(1)),
    service LowCardinality(String) CODEC(ZSTD(1)),
    sender UInt64 CODEC(ZSTD(1)),
    expires DateTime('UTC') CODEC(Delta, ZSTD(1)),
    words String CODEC(ZSTD(1)),
    time DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
    sequence UInt64 CODEC(Delta, ZSTD(1)),
    collector UInt32 CODEC(ZSTD(1)),
    stream UInt64 CODEC(ZSTD(1)),
    severity UInt8 CODEC(ZSTD(1)),
    body String CODEC(ZSTD(3)),
    body_kind UInt8 CODEC(ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(3)),
    attribute_kinds Array(UInt8) CODEC(ZSTD(1)),
    observed DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
    severity_text LowCardinality(String) CODEC(ZSTD(1)),
    event_name LowCardinality(String) CODEC(ZSTD(1)),
    pattern UInt64 CODEC(ZSTD(1)),
    run UInt64 CODEC(ZSTD(1)),
    INDEX by_word if(empty(words), lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), words) TYPE text(tokenizer = splitByNonAlpha, posting_list_codec = 'bitpacking'),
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
    sender UInt64 CODEC(ZSTD(1)),
    expires DateTime('UTC') CODEC(Delta, ZSTD(1)),
    words String CODEC(ZSTD(1)),
    time DateTime64(9, 'UTC') CODEC(Delta, ZSTD(1)),
    sequence UInt64 CODEC(Delta, ZSTD(1)),
    collector UInt32 CODEC(ZSTD(1)),
    stream UInt64 CODEC(ZSTD(1)),
    severity UInt8 CODEC(ZSTD(1)),
    body String CODEC(ZSTD(3)),
    body_kind UInt8 CODEC(ZSTD(1)),
    trace_id FixedString(16) CODEC(ZSTD(1)),
    span_id FixedString(8) CODEC(ZSTD(1)),
    flags UInt32 CODEC(ZSTD(1)),
    dropped_attributes UInt32 CODEC(ZSTD(1)),
    attributes Map(LowCardinality(String), String) CODEC(ZSTD(3)),
    attribute_kinds Array(UInt8) CODEC(ZSTD(1)),
    duration Int64 CODEC(ZSTD(1)),
    parent_span_id FixedString(8) CODEC(ZSTD(1)),
    kind UInt8 CODEC(ZSTD(1)),
    status UInt8 CODEC(ZSTD(1)),
    added_attributes UInt8 CODEC(ZSTD(1)),
    class LowCardinality(String) CODEC(ZSTD(1)),
    roles UInt8 CODEC(ZSTD(1)),
    links Array(UInt64) CODEC(ZSTD(1)),
    run UInt64 CODEC(ZSTD(1)),
    INDEX by_word if(empty(words), lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), words) TYPE text(tokenizer = splitByNonAlpha, posting_list_codec = 'bitpacking'),
    INDEX by_trace trace_id TYPE bloom_filter(0.001) GRANULARITY 1,
    INDEX by_arrival sequence TYPE minmax GRANULARITY 1
)
ENGINE = MergeTree()
PARTITION BY toDate(time)
ORDER BY (tenant, time)
TTL expires
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.samples (
    tenant LowCardinality(String) CODEC(ZSTD(1)),
    name LowCardinality(String) CODEC(ZSTD(1)),
    series UInt64 CODEC(ZSTD(1)),
    sequence UInt64 CODEC(Delta, ZSTD(1)),
    kind UInt8 CODEC(ZSTD(1)),
    time Int64 CODEC(Delta, ZSTD(1)),
    start Int64 CODEC(ZSTD(1)),
    value Float64 CODEC(ZSTD(1)),
    detail String CODEC(ZSTD(1)),
    expires DateTime('UTC') CODEC(Delta, ZSTD(1)),
    run UInt64 CODEC(ZSTD(1))
)
ENGINE = MergeTree()
PARTITION BY intDiv(time, 86400000)
ORDER BY (tenant, name, intDiv(time, 3600000), series, time)
TTL expires
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.series (
    tenant LowCardinality(String) CODEC(ZSTD(1)),
    name LowCardinality(String) CODEC(ZSTD(1)),
    hour Int64 CODEC(ZSTD(1)),
    series UInt64 CODEC(ZSTD(1)),
    kind UInt8 CODEC(ZSTD(1)),
    labels Map(LowCardinality(String), String) CODEC(ZSTD(1)),
    expires DateTime('UTC') CODEC(ZSTD(1))
)
ENGINE = ReplacingMergeTree(expires)
PARTITION BY intDiv(hour, 24)
ORDER BY (tenant, name, series, kind, hour)
TTL expires
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.requests (
    hash UInt64,
    checksum UInt64,
    received Int64,
    sequence UInt64,
    run UInt64,
    stored DateTime('UTC')
)
ENGINE = MergeTree()
PARTITION BY toStartOfHour(stored)
ORDER BY hash
TTL stored + INTERVAL 1 DAY
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.documents (
    name String,
    number UInt64,
    shard UInt8,
    nonce UInt64,
    content String CODEC(ZSTD(1))
)
ENGINE = ReplacingMergeTree(number)
ORDER BY (name, number % 32)
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1, non_replicated_deduplication_window = 1000;

CREATE TABLE IF NOT EXISTS `outrigger`.deleted (
    tenant LowCardinality(String),
    signal LowCardinality(String),
    run UInt64,
    collector UInt32,
    id UInt64 CODEC(Delta, ZSTD(1)),
    expires DateTime('UTC'),
    copy UInt32
)
ENGINE = MergeTree()
ORDER BY (run, collector, id)
TTL expires
SETTINGS fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1;

CREATE TABLE IF NOT EXISTS `outrigger`.descriptions (
    tenant String,
    name String,
    type String,
    unit String,
    help String,
    seen DateTime('UTC'),
    copy UInt32
)
ENGINE = ReplacingMergeTree(seen)
ORDER BY (tenant, name)
TTL seen + INTERVAL 1 DAY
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
WHERE sequence < committed.2[indexOf(committed.1, run)] AND expires > now()
    AND (collector, sequence) NOT IN (SELECT collector, id FROM `outrigger`.deleted WHERE signal = 'logs');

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
WHERE sequence < committed.2[indexOf(committed.1, run)] AND expires > now()
    AND (collector, sequence) NOT IN (SELECT collector, id FROM `outrigger`.deleted WHERE signal = 'spans');

CREATE VIEW IF NOT EXISTS `outrigger`.metrics AS
WITH (
    SELECT maxMap([run], [toUInt64(next_sequence)]) FROM `outrigger`.commits WHERE signal = 'metrics'
) AS committed,
(
    SELECT groupUniqArray((run, toInt64(first_time), toInt64(last_time), toUInt64(next_sequence))) FROM `outrigger`.commits
    WHERE signal = 'deleted metrics'
) AS deletes
SELECT tenant AS Tenant, name AS MetricName, labels AS Labels, fromUnixTimestamp64Milli(time, 'UTC') AS Timestamp, newest AS Value
FROM (
    SELECT tenant, name, series, time, argMax(value, sequence) AS newest FROM `outrigger`.samples
    WHERE kind = 0 AND sequence < committed.2[indexOf(committed.1, run)] AND expires > now()
        AND reinterpretAsUInt64(value) != 0x7ff0000000000002
        AND NOT arrayExists(one -> time BETWEEN one.2 AND one.3 AND sequence < one.4
            AND (one.1, series) IN (SELECT run, id FROM `outrigger`.deleted WHERE signal = 'metrics'), deletes)
    GROUP BY tenant, name, series, time
) AS visible
JOIN (SELECT tenant, name, series, any(labels) AS labels FROM `outrigger`.series GROUP BY tenant, name, series) AS named
USING (tenant, name, series);

CREATE VIEW IF NOT EXISTS `outrigger`.schema_version AS
SELECT toUInt32(1) AS version, '' AS cluster;
INSERT INTO outrigger.logs VALUES ('default','shop',11433592392358278887,'2095-06-11 19:46:40','결 제 declined 402 ','2026-12-30 19:46:40.000000000',2097152,3823818919,15326719058947281644,17,'결제 declined',1,'\n\xf7e\x19\x16\xcdC݄H\xeb!\x1c\x801\x9c','\xb7\xadkqi 31',0,0,{'code':'402'},[3],'2026-12-31 01:31:27.209187540','','',16306636305805106254,403433747420603642),('default','shop',11433592392358278887,'2095-06-11 19:46:40','결 제 deleted 402 ','2026-12-30 19:46:40.000000000',2097153,3823818919,15326719058947281644,17,'결제 deleted',1,'\n\xf7e\x19\x16\xcdC݄H\xeb!\x1c\x801\x9c','\xb7\xadkqi 31',0,0,{'code':'402'},[3],'2026-12-31 01:31:27.209187540','','',16316160896985373178,403433747420603642);
INSERT INTO outrigger.spans VALUES ('default','shop',11433592392358278887,'2095-06-11 19:46:40','','2026-12-30 19:46:40.000000000',3145728,3823818919,15326719058947281644,17,'POST /pay',1,'\n\xf7e\x19\x16\xcdC݄H\xeb!\x1c\x801\x9c','\xb7\xadkqi 31',0,0,{},[],250000000,'\0\0\0\0\0\0\0\0',2,2,0,'\x04shop\0\0\0\x02\x03\0\0\x04none',65,[],10953438095176445037);
INSERT INTO outrigger.streams VALUES ('default','logs','2026-12-30 19:00:00',15326719058947281644,'{"service.name":"shop"}','{}','2095-06-11 21:46:40',0),('default','spans','2026-12-30 19:00:00',15326719058947281644,'{"service.name":"shop"}','{}','2095-06-11 21:46:40',0);
INSERT INTO outrigger.samples VALUES ('default','visitors',13048300289957362432,1798680687358,0,1798660000000,0,42,'','2095-06-11 19:46:40',6411411478862170022),('default','wait',12765248466032324378,1798680687358,1,1798660000000,0,3,'\0\0\0\0\0\0\0"@\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\x02\0\0\0\0\0\0\0\0\0\b@\0','2095-06-11 19:46:40',6411411478862170022);
INSERT INTO outrigger.series VALUES ('default','visitors',499627,13048300289957362432,0,{'__name__':'visitors','job':'shop'},'2095-06-11 21:46:40'),('default','wait',499627,12765248466032324378,1,{'__name__':'wait','job':'shop'},'2095-06-11 21:46:40');
INSERT INTO outrigger.deleted VALUES ('default','logs',14131152039058541721,3823818919,2097153,'2095-06-11 21:46:40',0);
INSERT INTO outrigger.commits VALUES ('default','deleted logs',0,14131152039058541721,0,1798660000000000000,1798660000000000000,0,'2095-06-11 21:46:40',0),('default','logs',3823818919,403433747420603642,5242880,1798660000000000000,1798660000000000000,0,'2095-06-11 21:46:40',0),('default','metrics',3823818919,6411411478862170022,1798680692313,1798660000000,1798680692312,0,'2095-06-12 03:31:32',0),('default','spans',3823818919,10953438095176445037,5242880,1798660000000000000,1798660000000000000,250000000,'2095-06-11 21:46:40',0);
INSERT INTO outrigger.documents VALUES ('alerts',5,0,8587134207445370903,'\x05m$<ax8\x07\xa7\xd8\xea\xe3\0\0\0XG\xf8\r\0\0\0\x01\0\0\0\t\0\0\0rules.yml\x01U\0\0\0groups: [{ name: shop, interval: 1s, rules: [{ alert: Always, expr: \'vector(1)\' }] }]\x01\0\0\0\x07\0\0\0default\x90\0\0\0\t\0\0\0rules.yml\x04\0\0\0shop\x06\0\0\0Always\t\0\0\0vector(1)\0\xe8\x03\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\0\0\0\x01\0\0\0\t\0\0\0alertname\x06\0\0\0Always\0\0\0\0\0\0\0\0\0\0\xf0?\x1e\'\xb9ɢ\x01\0\0\x1e\'\xb9ɢ\x01\0\0\x1e\'\xb9ɢ\x01\0\0\0\0\0\0\0\0\0\x80\0\0\0\0\0\0\0\x80\x01\0\0\0\x04\0\0\0shop\x90E\xb9ɢ\x01\0\0\xcd\xe5\n\0\0\0\0\0\x01\0\0\0\0\0\0\0'),('views',2,0,16766834616152093572,'\x01\05\xf7\x02^G\x94\xf2\xbf\x01\0\0\0\x07\0default\b\0declined\x13\0/ui/logs?q=declined');
