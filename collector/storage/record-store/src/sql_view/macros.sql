-- Reads a field as a number. NaN becomes null, because DuckDB ranks it above all numbers.
CREATE OR REPLACE MACRO number(text) AS nullif(TRY_CAST(text AS DOUBLE), 'NaN'::DOUBLE);

-- The remaining macros serve the views. `[… FOR name IN [value]][1]` computes a value once.
CREATE OR REPLACE MACRO outrigger_id(id) AS nullif(lower(hex(id)), repeat('00', octet_length(id)));

-- An attribute without a column.
CREATE OR REPLACE MACRO outrigger_rest(rest, wanted) AS [
    CASE entry.kind
        WHEN 0 THEN NULL
        WHEN 2 THEN (entry.bits = 1)::VARCHAR
        WHEN 3 THEN entry.bits::BIT::BIGINT::VARCHAR
        WHEN 4 THEN entry.bits::BIT::DOUBLE::VARCHAR
        ELSE entry.text
    END
    FOR entry IN list_filter(rest, lambda entry: entry.key = wanted)][1];

-- The value at the first JSON pointer that has one.
CREATE OR REPLACE MACRO outrigger_json(text, pointers, with_objects) AS [
    CASE WHEN with_objects OR NOT starts_with(found, '{') THEN found ->> '$' END
    FOR found IN [list_any_value(try(json_extract(text, pointers)))]][1];

CREATE OR REPLACE MACRO outrigger_logfmt_pair() AS '[^\s="[:cntrl:]]+(?:=(?:"(?:[^"\\\n\r]|\\.)*"|[^\s"]\S*)?)?';

-- One escape of a quoted value. A surrogate pair and a run of bytes count as one.
CREATE OR REPLACE MACRO outrigger_logfmt_escape() AS
    '(?:\\x[[:xdigit:]]{2}|\\[0-3][0-7]{2})+|\\u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}'
    || '|\\(?:[abfnrtv0"''/\\#]|e\[|u[[:xdigit:]]{4}|u\{[[:xdigit:]]{1,6}\}|U00[01][[:xdigit:]]{5})';

CREATE OR REPLACE MACRO outrigger_logfmt_character(written) AS coalesce(try(
    CASE
        WHEN regexp_matches(written, '^\\(x|[0-3]..)') THEN decode(unhex(list_aggregate([
            if(digits[1] = 'x', digits[2:], printf('%02x', 64 * digits[1]::INTEGER + 8 * digits[2]::INTEGER + digits[3]::INTEGER))
            FOR digits IN split(written[2:], '\')], 'string_agg', '')))
        WHEN written[2] = 'U' OR written[3] = '{' THEN chr(('0x' || trim(written[3:], '{}'))::INTEGER)
        WHEN written[2] = 'u' THEN coalesce(try(('"' || written || '"') ->> '$'), chr(65533))
        WHEN written[2] = 'e' THEN chr(27) || '['
        WHEN written[2] = '0' THEN chr(0)
        WHEN contains('abtnvfr', written[2]) THEN chr(6 + instr('abtnvfr', written[2])::INTEGER)
        ELSE written[2]
    END), written);

-- A value with an unknown escape, such as a Windows path, keeps its backslashes.
CREATE OR REPLACE MACRO outrigger_logfmt_unescaped(quoted) AS [
    coalesce(list_aggregate([
        CASE
            WHEN piece = '\' OR NOT starts_with(piece, '\') THEN piece
            WHEN list_contains(pieces, '\') AND piece[2] NOT IN ('"', 'u') THEN piece
            ELSE outrigger_logfmt_character(piece)
        END
        FOR piece IN pieces], 'string_agg', ''), '')
    FOR pieces IN [regexp_extract_all(quoted, outrigger_logfmt_escape() || '|\\|[^\\]+')]][1];

CREATE OR REPLACE MACRO outrigger_logfmt(line, key) AS [
    CASE
        WHEN pair = key THEN 'true'
        WHEN NOT starts_with(pair, key || '="') THEN pair[length(key) + 2:]
        ELSE outrigger_logfmt_unescaped(pair[length(key) + 3:-2])
    END
    FOR pair IN list_filter(regexp_extract_all(line, outrigger_logfmt_pair()), lambda pair: split_part(pair, '=', 1) = key)][1];

-- A logfmt line has only pairs and bare keys, and more pairs.
CREATE OR REPLACE MACRO outrigger_is_logfmt(line) AS
    regexp_full_match(line, '\s*(?:' || outrigger_logfmt_pair() || '(?:[ \t]+|\s*$))+')
    AND list_sum([if(contains(pair, '='), 1, -1) FOR pair IN regexp_extract_all(line, outrigger_logfmt_pair())]) > 0;

-- A field in a body, in its skeleton or in a shared column. The placeholders of named columns become numbers, so that those are not read.
-- A field with such a placeholder would give that number, so callers try its columns first.
CREATE OR REPLACE MACRO outrigger_unshredded(body, skeleton, shared_line, path, pointers) AS
    CASE WHEN contains(coalesce(shared_line, body || skeleton), split_part(path, '.', -1)) OR contains(coalesce(shared_line, body || skeleton), '\') THEN [
        CASE
            WHEN regexp_matches(line, '^\s*\{') THEN outrigger_json(line, pointers, false)
            WHEN outrigger_is_logfmt(line) THEN outrigger_logfmt(line, path)
        END
        FOR line IN [coalesce(shared_line, concat(body, regexp_replace(skeleton, '(\{)\{|(\})\}|\{(\d+)[^}]*\}', '\1\2\3', 'g')))]][1]
    END;

-- A string of a line as it was written, with its reference to the record's time or ids resolved.
CREATE OR REPLACE MACRO outrigger_written(text, time, trace_id, span_id) AS
    CASE
        WHEN text IS NULL OR NOT starts_with(text, '\') THEN text
        WHEN text[2] = 'T' THEN lower(hex(trace_id)) || text[3:]
        WHEN text[2] = 'S' THEN lower(hex(span_id)) || text[3:]
        WHEN text[2] BETWEEN '0' AND '9' THEN
            rtrim(strftime(make_timestamp_ns(epoch_ns(time)), '%Y-%m-%dT%H:%M:%S.%n')[:20 + text[2]::INTEGER], '.') || text[3:]
        ELSE text
    END;

CREATE OR REPLACE MACRO outrigger_unescaped(text) AS
    if(contains(text, '\'), coalesce(try(('"' || text || '"') ->> '$'), text), text);
