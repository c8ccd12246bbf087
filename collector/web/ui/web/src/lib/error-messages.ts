// Translates the server's error messages into Korean. `{}` stands for a part that varies. A message that is not listed is
// shown in English.
import { language } from '../frame/texts';

const KOREAN: [english: string, korean: string][] = [
  // The runtime of a service
  ['give the name of a service', '서비스 이름을 지정하세요'],
  // Saved ingestion rules
  [
    'at most {} bytes of rules can be saved at once; split them',
    '한 번에 저장할 수 있는 규칙은 최대 {}바이트입니다. 나누어 저장하세요',
  ],
  [
    'a saved rule applies only to the tenant {}; remove {} from `tenants`',
    '저장된 규칙은 {} 테넌트에만 적용됩니다. `tenants`에서 {} 항목을 빼세요',
  ],
  ['there is no rule to save', '저장할 규칙이 없습니다'],
  [
    'these rules were changed or deleted in the meantime; look at the saved rules again',
    '그사이 규칙이 변경되었거나 삭제되었습니다. 저장된 규칙을 다시 확인하세요',
  ],
  // A comparison
  [
    'nothing is selected; specify a query, a start or an end for the selection',
    '선택한 항목이 없습니다. 검색식이나 선택 구간의 시작 또는 끝을 지정하세요',
  ],
  ['selected_end must be after selected_start', '선택 구간의 끝은 시작보다 뒤여야 합니다'],
  [
    'log records have no duration; select them with a query such as took>500',
    '로그 레코드에는 소요 시간이 없습니다. took>500 같은 검색식으로 선택하세요',
  ],
  [
    'slowest cannot be combined with another selection; put conditions in q',
    '가장 느린 스팬은 다른 선택 조건과 함께 쓸 수 없습니다. 조건은 검색식에 넣으세요',
  ],
  // A bucket or ClickHouse
  [
    'the shared storage is not responding, so the change may not have been saved; try again',
    '공유 저장소가 응답하지 않아 변경 사항이 저장되지 않았을 수 있습니다. 다시 시도하세요',
  ],
  [
    'cannot read the shared entries; check that all collectors run the same version',
    '공유 항목을 읽을 수 없습니다. 모든 컬렉터의 버전이 같은지 확인하세요',
  ],
  [
    "this collector's rule files differ from those of the collector that evaluates rules; use the same files on all collectors",
    '이 컬렉터의 규칙 파일이 현재 규칙을 평가하는 컬렉터의 파일과 다릅니다. 모든 컬렉터에 같은 파일을 설정하세요',
  ],
  ['the bucket has malformed {}', '버킷에 있는 {} 데이터가 손상되었습니다'],
  [
    'the incident cannot be saved: parts of this range could not be fetched from remote storage; try again',
    '이 구간의 일부 데이터를 원격 저장소에서 가져오지 못해 저장하지 못했습니다. 다시 시도하세요',
  ],
  // Incidents and exceptions
  [
    'no open incident has this id; it may have ended meanwhile',
    '이 ID의 진행 중인 인시던트가 없습니다. 그사이 끝났을 수 있습니다',
  ],
  ['this incident is already open', '이미 진행 중인 인시던트입니다'],
  [
    'this incident has recovered; it opens again by itself if the problem returns',
    '이미 복구된 인시던트입니다. 문제가 재발하면 자동으로 다시 열립니다',
  ],
  ['the same problem is already open as the incident {}', '같은 문제가 이미 인시던트 {}에서 진행 중입니다'],
  [
    'a tenant can have at most {} open incidents; close one first',
    '인시던트는 {}건까지 열어 둘 수 있습니다. 먼저 하나를 종료하세요',
  ],
  [
    'someone else has changed this rule, so your change was not saved; open it again',
    '다른 사용자가 이 규칙을 변경해 저장하지 못했습니다. 다시 열어 주세요',
  ],
  [
    'this value is never below 0, so the alert would never fire; to notice that nothing matches, use below 1',
    '이 값은 0 미만이 될 수 없어 알림이 발생하지 않습니다. 일치하는 항목이 없을 때 알림을 받으려면 1 미만으로 설정하세요',
  ],
  [
    'this value is never negative, so the alert would never end; use a threshold of at least 0',
    '이 값은 음수가 될 수 없어 알림이 해소되지 않습니다. 임계값을 0 이상으로 설정하세요',
  ],
  [
    'no alert can meet all matchers for the label {}; quote a value that has spaces, or use =~ for alternatives',
    '{} 레이블의 조건을 모두 만족하는 알림은 있을 수 없습니다. 공백이 있는 값은 따옴표로 묶고, 여러 값 중 하나는 =~로 지정하세요',
  ],
  [
    'no metrics of the {} {} in this time range; check its name, or choose another range',
    '이 범위에는 {1}의 메트릭이 없습니다. 이름을 확인하거나 범위를 바꿔 보세요',
  ],
  ['no incident has this id; it may have been deleted', '이 ID의 인시던트가 없습니다. 삭제되었을 수 있습니다'],
  ['a note must have 1 to {} characters and no control characters', '메모는 제어 문자 없이 1~{}자로 입력하세요'],
  ['an incident can have at most {} notes', '메모는 인시던트당 {}개까지 남길 수 있습니다'],
  [
    'a tenant can ignore at most {} exceptions; reopen one first',
    '예외는 {}개까지 무시할 수 있습니다. 먼저 하나를 다시 여세요',
  ],
  // An incident file
  ['an incident file is read-only', '장애 파일은 읽기 전용입니다'],
  [
    'the incident cannot be saved: the query timed out; choose a shorter range, or raise collector.query.timeout',
    '시간이 너무 오래 걸려 저장하지 못했습니다. 구간을 줄이거나 collector.query.timeout을 늘리세요',
  ],
  [
    'the incident cannot be saved: it needs too much memory; choose a shorter range, or raise collector.query.memory',
    '메모리가 부족해 저장하지 못했습니다. 구간을 줄이거나 collector.query.memory를 늘리세요',
  ],
  [
    'the incident cannot be saved: it has too many different secrets to mask; choose a shorter range',
    '마스킹할 비밀 값이 너무 많아 저장하지 못했습니다. 구간을 줄이세요',
  ],
  [
    'the incident cannot be saved: it would be too large to open; choose a shorter range',
    '파일이 너무 커서 저장하지 못했습니다. 구간을 줄이세요',
  ],
  ['at most {} fields can be masked', '필드는 {}개까지 마스킹할 수 있습니다'],
  // SLOs
  [
    'objective must be a percentage from 50 to 99.9999 with at most four decimals, such as 99.9',
    '목표는 99.9처럼 50에서 99.9999 사이의 백분율이어야 하며, 소수 넷째 자리까지 쓸 수 있습니다',
  ],
  [
    'latency must be a duration in whole microseconds of at most 1h, such as 300ms',
    '임계값은 300ms처럼 단위가 있는 시간이어야 합니다. 1마이크로초 단위로 1h까지 쓸 수 있습니다',
  ],
  [
    'an SLO named {} already exists; change it, or choose another name',
    '이름이 {}인 SLO가 이미 있습니다. 그 SLO를 수정하거나 다른 이름을 쓰세요',
  ],
  [
    'a tenant can have at most {} saved SLOs; remove one first',
    '테넌트마다 SLO를 {}개까지 저장할 수 있습니다. 먼저 하나를 삭제하세요',
  ],
  ['there is no SLO named {}', '이름이 {}인 SLO가 없습니다'],
  [
    'the SLO {} is defined in the configuration; change it in collector.slos',
    'SLO {}의 정의는 설정 파일에 있습니다. collector.slos에서 수정하세요',
  ],
  [
    'the newest samples are still being replayed after a restart, and may be missing',
    '재시작 후 복구 중이라 최신 샘플이 누락되었을 수 있습니다',
  ],
  // A test notification
  ['a test notification was just sent; try again in {} s', '방금 테스트 알림을 보냈습니다. {}초 후에 다시 시도하세요'],
  ['unknown receiver; choose one of {}', '알 수 없는 수신처입니다. 사용할 수 있는 수신처: {}'],
  [
    'no receiver is configured; add chats, webhooks or alertmanagers to collector.rules in the configuration, and restart',
    '알림 수신처가 없습니다. 설정의 collector.rules에 chats, webhooks 또는 alertmanagers를 추가하고 다시 시작하세요',
  ],
  // Saved rules on statistics and PromQL
  ['the query of a saved rule must read a metric', '저장할 규칙의 쿼리는 메트릭을 읽어야 합니다'],
  ['a threshold must be between -1e18 and 1e18', '임계값은 -1e18과 1e18 사이여야 합니다'],
  ['the name of the {} must not contain {{', '{} 이름에는 중괄호 두 개를 연달아 쓸 수 없습니다'],
  ['the search is incomplete; check its end', '검색식이 완전하지 않습니다. 끝부분을 확인하세요'],
  [
    'a saved rule has a window instead of time buckets; remove the interval from `by`',
    '저장할 규칙은 시간 버킷 대신 집계 구간을 사용합니다. by에서 시간 간격을 빼세요',
  ],
  [
    'the pipes of a saved rule must end in one `stats` with one function, after any `where` and `parse`',
    '저장할 규칙의 파이프는 where와 parse 뒤에 함수가 하나인 stats 하나로 끝나야 합니다',
  ],
  // Dashboards
  ['invalid PromQL: {}', 'PromQL 오류: {}'],
  [
    'there is no dashboard named {}; it may have been renamed or deleted',
    '{} 대시보드가 없습니다. 이름이 바뀌었거나 삭제되었을 수 있습니다',
  ],
  ['a dashboard named {} already exists; choose another name', '{} 대시보드가 이미 있습니다. 다른 이름을 사용하세요'],
  [
    'someone else has changed this dashboard, so your change was not saved; check it and try again',
    '다른 사용자가 이 대시보드를 변경해 내 변경 사항은 저장되지 않았습니다. 확인한 뒤 다시 시도하세요',
  ],
  [
    'the dashboard {} is provisioned from {}; edit that file, or use another name',
    '{0} 대시보드는 {1} 파일로 프로비저닝됩니다. 그 파일을 수정하거나 다른 이름을 사용하세요',
  ],
  [
    'the dashboard {} has edits that this file would overwrite; review them, then force the change',
    '{} 대시보드에 이 파일이 덮어쓸 편집 내용이 있습니다. 확인한 뒤 강제로 적용하세요',
  ],
  [
    'a tenant can have at most {} dashboards of {} MiB in all; delete one first',
    '대시보드는 {0}개, 합계 {1} MiB까지 저장할 수 있습니다. 먼저 하나를 삭제하세요',
  ],
  [
    'a dashboard can have at most {} panels; start another one',
    '대시보드 하나에는 패널을 {}개까지 둘 수 있습니다. 새 대시보드를 만드세요',
  ],
  [
    'a dashboard can have at most {} bytes of queries and titles; split it',
    '대시보드의 쿼리와 제목은 합계 {}바이트까지입니다. 대시보드를 나누세요',
  ],
  ['the query of a panel can have at most {} bytes', '패널의 쿼리는 {}바이트까지입니다'],
  [
    '{} must be one line of 1 to {} characters, without outer spaces',
    '{0} 값은 앞뒤 공백이 없는 1~{1}자의 한 줄이어야 합니다',
  ],
  [
    'since must be a number and one of s, m, h, d and w, such as 30m or 6h',
    'since는 30m, 6h처럼 숫자와 단위(s, m, h, d, w) 하나로 쓰세요',
  ],
  ['the kind of a {} panel must be one of {}', '{0} 패널의 kind는 {1} 중 하나여야 합니다'],
  ['overlay {}: {}', '{}번째 overlay: {}'],
  ['{} applies only to PromQL', '{} 키는 PromQL에만 적용됩니다'],
  ['{} applies only to the charts and tables of PromQL', '{} 키는 PromQL의 chart와 table에만 적용됩니다'],
  ['{} applies only to traces', '{} 키는 traces에만 적용됩니다'],
  ['{} applies only to records, and the chart of a search', '{} 키는 records와 검색의 chart에만 적용됩니다'],
  ['a panel can have at most {} columns', '패널의 열은 {}개까지입니다'],
  [
    'the query must return a scalar or an instant vector; put a range into a function such as rate()',
    '쿼리는 스칼라나 인스턴트 벡터를 반환해야 합니다. 범위는 rate() 같은 함수에 넣으세요',
  ],
  ['only a table or a chart can have pipes', '파이프는 table과 chart에만 쓸 수 있습니다'],
  [
    'the chart of a search needs time buckets, as in `| stats count() by 1m`',
    '검색 차트에는 | stats count() by 1m처럼 시간 버킷이 필요합니다',
  ],
  [
    'the table of a search needs a pipe, as in `| stats count() by service`',
    '검색 표에는 | stats count() by service처럼 파이프가 필요합니다',
  ],
  [
    '{} hides the saved dashboard {}; change the name in that file',
    '{0} 파일이 저장된 {1} 대시보드를 가립니다. 파일의 name을 바꾸세요',
  ],
  [
    'cannot list the folder of collector.dashboards.folder: {}',
    'collector.dashboards.folder 폴더를 읽을 수 없습니다: {}',
  ],
  [
    '{}: {} already has the name {}; rename one of them',
    '{0}: {1} 파일이 이미 {2} 이름을 사용합니다. 둘 중 하나의 이름을 바꾸세요',
  ],
  ['Grafana has no panel for the patterns of logs', 'Grafana에는 로그 패턴 패널이 없습니다'],
  ['{} cannot express the condition {}', '{1} 조건은 {0}로 표현할 수 없습니다'],
  ['{} cannot express {}', '{1} 함수는 {0}로 표현할 수 없습니다'],
  ['LogQL has no label for {}', 'LogQL에는 {}에 해당하는 레이블이 없습니다'],
  ['TraceQL has no field for {}', 'TraceQL에는 {}에 해당하는 필드가 없습니다'],
  [
    'only `where`, then one `stats` or `top`, and then `sort` and `limit` can be translated to {}',
    'where, stats 또는 top 하나, sort와 limit 순서의 파이프만 {}로 변환할 수 있습니다',
  ],
  ['of the functions, only {} is shown', '함수 중 {}만 표시됩니다'],
  [
    'words are searched in the line, and not in its attributes',
    '단어는 로그 줄에서만 검색하고 속성에서는 검색하지 않습니다',
  ],
  [
    'fields of the body are read only from JSON lines, and an attribute of the same name hides them',
    '본문 필드는 JSON 줄에서만 읽으며, 같은 이름의 속성이 있으면 속성이 우선합니다',
  ],
  ['values with a unit, such as 12ms, are left out', '12ms처럼 단위가 붙은 값은 제외됩니다'],
  [
    'the table has only the last values, of the series that still exist at the end of the range',
    '표에는 범위 끝에 존재하는 시리즈의 마지막 값만 표시됩니다',
  ],
  [
    '`status` is the status that a span was sent with, without the failures that Outrigger derives',
    'status는 스팬이 전송된 상태 그대로이며, Outrigger가 판단한 실패는 포함하지 않습니다',
  ],
  [
    'the newest traces are listed, because TraceQL cannot sort by duration',
    'TraceQL은 소요 시간으로 정렬할 수 없어 최신 트레이스를 표시합니다',
  ],
  // Silences and saved rules
  ['choose at least one day of the week, such as sat, or a range such as mon-fri', '요일을 하나 이상 선택하세요'],
  ['a time of day must be between 00:00 and 24:00, such as 22:30', '시각은 22:30처럼 00:00에서 24:00 사이여야 합니다'],
  [
    'a silence cannot start at 24:00; use 00:00 of the next day',
    '24:00에는 시작할 수 없습니다. 다음 날 00:00을 쓰세요',
  ],
  [
    'unknown time zone; use a name such as Asia/Seoul, or UTC',
    '알 수 없는 시간대입니다. Asia/Seoul 같은 이름이나 UTC를 쓰세요',
  ],
  ['this silence would already have ended; choose a later time', '이미 지난 기간입니다. 더 늦은 시각을 선택하세요'],
  [
    'this silence would end before its first occurrence; choose a later end',
    '첫 반복 전에 음소거가 끝납니다. 종료일을 늦추세요',
  ],
  ['a silence must start within a year: set `start` in RFC 3339', '음소거는 1년 안에 시작해야 합니다'],
  ['a recurring silence must end within a year after its start', '반복 음소거는 시작 후 1년 안에 끝나야 합니다'],
  [
    'a silence must end within 90 days after its start: set either `for`, such as 4h, or `until` in RFC 3339',
    '음소거는 시작 후 90일 안에 끝나야 합니다',
  ],
  [
    'at least one matcher must not match an empty value, such as alertname=DiskFull',
    '이 조건은 모든 알림에 해당할 수 있습니다. alertname=DiskFull 같은 조건을 추가하세요',
  ],
  ['a rule named {} already exists; choose another name', '이름이 {}인 규칙이 이미 있습니다. 다른 이름을 쓰세요'],
  ['there is no saved rule named {}', '저장된 규칙 중에 {} 규칙이 없습니다'],
  [
    'a tenant can have at most {} saved rules; remove one first',
    '테넌트마다 규칙을 {}개까지 저장할 수 있습니다. 먼저 하나를 삭제하세요',
  ],
  [
    'this query is too large for a saved rule; shorten it, or use a rule file',
    '검색식이 너무 커서 저장할 수 없습니다. 줄이거나 규칙 파일을 사용하세요',
  ],
  [
    'this tenant has reached the limit of active silences; end one first',
    '알림 중지를 더 만들 수 없습니다. 먼저 하나를 해제하세요',
  ],
  [
    "this tenant's silences exceed the storage limit; a silence counts until two days after it ends",
    '알림 중지를 너무 많이 만들었습니다. 끝난 것도 이틀 동안은 한도에 포함됩니다',
  ],
  ['{} must be one line of 1 to {} characters', '{} 값은 1~{}자의 한 줄이어야 합니다'],
  ['too many changes are waiting for the disk; try again', '디스크에 기록할 변경이 너무 많습니다. 다시 시도하세요'],
  // A query
  ['unknown level: expected one of {}', '알 수 없는 레벨입니다. 사용할 수 있는 레벨: {}'],
  [
    'this looks like a LogQL or TraceQL selector; write conditions without braces, as in {}, or quote it to search for the text',
    'LogQL 또는 TraceQL 셀렉터입니다. 여기서는 {}처럼 중괄호 없이 조건을 씁니다. 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  ['unclosed quote', '따옴표가 닫히지 않았습니다'],
  ['unclosed parenthesis', '이 괄호가 닫히지 않았습니다'],
  ['unmatched closing parenthesis', '이 괄호에 맞는 여는 괄호가 없습니다'],
  ['empty parentheses', '괄호 안이 비어 있습니다'],
  ['empty quotes', '따옴표 안이 비어 있습니다'],
  ['parentheses can be nested at most {} levels deep', '괄호는 {}단계까지 중첩할 수 있습니다'],
  [
    'expected a condition after {}; quote it to search for the word',
    '{} 뒤에 조건이 없습니다. 단어로 찾으려면 따옴표로 묶으세요',
  ],
  [
    'expected a condition before {}; quote it to search for the word',
    '{} 앞에 조건이 없습니다. 단어로 찾으려면 따옴표로 묶으세요',
  ],
  ['expected a condition before this parenthesis', '이 괄호 앞에 검색 조건이 없습니다'],
  [
    'expected a condition before this pipe; quote | to search for it',
    '이 파이프 앞에 검색 조건이 없습니다. | 문자를 찾으려면 따옴표로 묶으세요',
  ],
  [
    'expected a field name before {}; quote it to search for the text',
    '{} 왼쪽에 필드가 없습니다. 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  [
    'expected a value; use {}:* to find records that have the field, or quote it to search for the text',
    '값이 없습니다. 필드가 있는 레코드는 {}:* 형식으로, 텍스트는 따옴표로 묶어 찾으세요',
  ],
  ['expected a value; quote it to search for the text', '값이 없습니다. 문자 그대로 찾으려면 따옴표로 묶으세요'],
  [
    'invalid range: use [a TO b] to include the ends, {a TO b} to exclude them, and * for an open end; quote text that contains brackets',
    '범위는 [a TO b]로 씁니다. {a TO b}는 양 끝을 빼고, *는 한쪽을 열어 둡니다. 대괄호가 든 텍스트는 따옴표로 묶으세요',
  ],
  ['a range cannot mix a number and text', '범위에 숫자와 텍스트를 함께 쓸 수 없습니다'],
  ['a range cannot mix IPv4 and IPv6 addresses', '범위에 IPv4와 IPv6 주소를 함께 쓸 수 없습니다'],
  ['empty range: the start is after the end', '범위의 시작 주소가 끝 주소보다 뒤에 있습니다'],
  [
    'the prefix length must be from 0 to {}; quote it to search for the text',
    '슬래시 뒤에는 프리픽스 길이(0~{})를 씁니다. 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  [
    '= and `in` match exact values; use : for wildcards, or quote the value to match * literally',
    '=와 in은 값 전체를 비교합니다. 와일드카드(*)는 :와 함께 쓰고, * 문자를 찾으려면 따옴표로 묶으세요',
  ],
  [
    'a word can contain at most {} wildcards; quote it to match * literally',
    '단어 안의 와일드카드(*)는 {}개까지 쓸 수 있습니다. * 문자를 찾으려면 따옴표로 묶으세요',
  ],
  ['wildcards are not allowed in a comparison', '크기 비교에는 와일드카드(*)를 쓸 수 없습니다'],
  [
    'unknown unit: expected a duration such as 900ms or 1.5s, or a size such as 3MB or 3MiB; quote the value to compare it as text',
    '알 수 없는 단위입니다. 시간은 900ms나 1.5s, 크기는 3MB나 3MiB로 쓰고, 텍스트로 비교하려면 따옴표로 묶으세요',
  ],
  ['a duration needs a unit, as in {}', '소요 시간에는 단위가 필요합니다. 예: {}'],
  ['unknown span kind: expected {}', '스팬의 kind는 internal, server, client, producer, consumer 중 하나입니다'],
  [
    'unknown span status: expected ok or error; for the HTTP status, use http.response.status_code',
    '스팬의 status는 ok 또는 error입니다. HTTP 상태는 http.response.status_code입니다',
  ],
  [
    'invalid time: expected a value such as {}, now, today or seconds since 1970',
    '시간 형식이 올바르지 않습니다. {}, now, today 또는 Unix 시간(초)으로 쓰세요',
  ],
  [
    'time cannot be matched with a regular expression; use a comparison, as in time>=-1h',
    '시간은 time>=-1h처럼 비교합니다. 정규식은 텍스트에만 쓸 수 있습니다',
  ],
  ['time needs a comparison or a range, as in {} or {}', '시간은 {} 또는 {}처럼 비교합니다'],
  [
    '{} must have {} hexadecimal digits; use * to match a partial id',
    '{} 값은 16진수 {}자리입니다. 나머지 자리는 와일드카드(*)로 대신할 수 있습니다',
  ],
  [
    'expected a list, as in field in (a, b, "c d"); quote "in" to search for the word',
    '목록은 field in (a, b, "c d")로 씁니다. 단어 in을 찾으려면 따옴표로 묶으세요',
  ],
  ['a list can have at most {} values', '목록에는 값을 {}개까지 쓸 수 있습니다'],
  ['a body path can have at most {} segments', '본문 경로는 {}단계까지 쓸 수 있습니다'],
  ['unknown operator {}; write a regular expression as {}', '{} 연산자는 지원하지 않습니다. 정규식은 {}처럼 씁니다'],
  [
    'invalid regular expression: {}; quote it to search for the text',
    '정규식이 잘못되었습니다({}). 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  [
    'this regular expression is too large; use fewer repetitions or a smaller character class: [0-9] rather than \\d, [a-z] rather than \\w',
    '정규식이 너무 큽니다. 반복을 줄이거나 \\d 대신 [0-9], \\w 대신 [a-z]를 쓰세요',
  ],
  [
    'a regular expression must be at most {} bytes long; quote it to search for the text',
    '정규식은 {}바이트 이하여야 합니다. 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  ['invalid regular expression: {}', '정규식이 잘못되었습니다({})'],
  ['a regular expression must be at most {} bytes long', '정규식은 {}바이트 이하여야 합니다'],
  ['a query can have at most {} regular expressions', '정규식은 검색식 하나에 {}개까지 쓸 수 있습니다'],
  ['a query can have at most {} words and comparisons', '검색식 하나의 단어와 비교는 {}개까지 쓸 수 있습니다'],
  ['a query must be at most {} bytes long, got {}', '검색식은 {}바이트 이하여야 합니다(현재 {}바이트)'],
  // Pipes
  [
    'pipes are not supported here; use {}, or quote | to search for it',
    '여기서는 파이프를 쓸 수 없습니다. | 문자를 찾으려면 따옴표로 묶으세요',
  ],
  [
    'a pipe cannot be inside parentheses; quote | to search for it',
    '파이프는 괄호 밖에 씁니다. | 문자를 찾으려면 따옴표로 묶으세요',
  ],
  [
    'expected a pipe name ({}); quote | to search for it',
    '파이프는 {} 중 하나로 시작합니다. | 문자를 찾으려면 따옴표로 묶으세요',
  ],
  ['unknown pipe: expected one of {}', '알 수 없는 파이프입니다. 사용 가능: {}'],
  ['a query can have at most {} pipes', '파이프는 {}개까지 쓸 수 있습니다'],
  [
    'unexpected text after the {} pipe; separate pipes with |',
    '{} 파이프 뒤에 해석할 수 없는 내용이 있습니다. 파이프는 |로 구분하세요',
  ],
  [
    'expected an aggregation such as count() or sum(bytes); available functions: {}',
    '집계는 count()나 sum(bytes)처럼 씁니다. 사용 가능: {}',
  ],
  ['expected parentheses after {}, as in {}', '{} 뒤에는 괄호가 필요합니다. 예: {}'],
  ['expected a field name, as in {}', '필드 이름이 필요합니다. 예: {}'],
  ['expected a closing parenthesis, as in {}', '닫는 괄호가 필요합니다. 예: {}'],
  ['expected a comma, as in {}', '쉼표가 필요합니다. 예: {}'],
  ['a quantile must be a number from 0 to 1, as in {}', '분위수는 0에서 1 사이여야 합니다. 예: {}'],
  [
    'this name is a built-in field; quote it to use it as a column name',
    '기본 필드와 같은 이름입니다. 열 이름으로 쓰려면 따옴표로 묶으세요',
  ],
  ['expected an interval such as {}', '시간 간격은 1m, 30s, 1h30m처럼 씁니다'],
  ['cannot group by more than one interval', '시간 간격은 하나만 쓸 수 있습니다'],
  ['{}; use a whole number from {} to {}', '{1}에서 {2} 사이의 정수를 쓰세요'],
  ['expected a number, as in {} or {}', '숫자가 필요합니다. 예: {} 또는 {}'],
  ['expected json, logfmt or regex, as in {} or {}', '형식은 json, logfmt, regex 중 하나여야 합니다. 예: {} 또는 {}'],
  ['expected a number, as in {}', '숫자가 필요합니다. 예: {}'],
  ['expected a number and a field, as in {}', '개수와 필드가 필요합니다. 예: {}'],
  ['expected a filter, as in {}', '조건이 필요합니다. 예: {}'],
  ['expected field names, as in {}', '필드 이름이 필요합니다. 예: {}'],
  ['expected field names and at most one interval, as in {}', '필드 이름이나 시간 간격(최대 1개)이 필요합니다. 예: {}'],
  ['expected a column name after `as`', 'as 뒤에 열 이름이 필요합니다'],
  ['expected a field name after `from`', 'from 뒤에 필드 이름이 필요합니다'],
  ['expected a regular expression between slashes, as in {}', '정규식은 슬래시 사이에 씁니다. 예: {}'],
  ['the regular expression needs a named group, as in {}', '이 정규식에는 이름 있는 그룹이 없습니다. 예: {}'],
  ['a list in a pipe can have at most {} items', '파이프의 목록에는 항목을 {}개까지 쓸 수 있습니다'],
  // A file of ingestion rules
  [
    'invalid YAML: {}; put a query or a pattern in single quotes',
    'YAML 문법 오류입니다({}). 검색식이나 패턴은 작은따옴표로 묶으세요',
  ],
  [
    'expected one YAML document with a list under `rules`; write `rules: []` for none',
    'rules 아래에 목록이 있는 YAML 문서 하나가 필요합니다. 규칙이 없으면 rules: []로 쓰세요',
  ],
  [
    'unknown key {}; allowed: {}; a format with a comma needs quotes',
    '알 수 없는 키입니다: {}. 사용 가능: {}. 쉼표가 든 형식은 따옴표로 묶으세요',
  ],
  ['unknown key {}; allowed: {}', '알 수 없는 키입니다: {}. 사용 가능: {}'],
  ['the key {} appears twice', '{} 키가 중복되었습니다'],
  ['`{}` is missing', '{} 항목이 필요합니다'],
  [
    'expected a string; quote it if it begins with { or [',
    '문자열이 필요합니다. { 또는 [로 시작하는 값은 따옴표로 묶으세요',
  ],
  ['expected a list', '목록이 필요합니다'],
  ['expected a mapping of keys to values', '키와 값의 매핑이 필요합니다'],
  ['this alias refers to an undefined or incomplete anchor', '이 별칭이 가리키는 앵커가 없거나 완전하지 않습니다'],
  ['the file is larger than {} bytes', '파일은 {}바이트 이하여야 합니다'],
  ['a file may have at most {} rules', '규칙은 파일 하나에 {}개까지 쓸 수 있습니다'],
  ['a file may parse with at most {} regular expressions', 'parse의 정규식은 파일 하나에 {}개까지 쓸 수 있습니다'],
  [
    'not enough time or memory for the regular expressions; try fewer rules at once',
    '정규식을 처리할 시간이나 메모리가 부족합니다. 규칙을 나누어 테스트하세요',
  ],
  [
    'a name has letters, digits, spaces, - and _, but not {}',
    '이름에는 문자, 숫자, 공백, -, _만 쓸 수 있으며 {} 문자는 쓸 수 없습니다',
  ],
  ['a name has 1 to {} characters', '이름은 1자 이상 {}자 이하여야 합니다'],
  ['the name {} is used twice', '{} 이름이 중복되었습니다'],
  ['expected logs, traces or [logs, traces]', 'logs, traces, [logs, traces] 중 하나여야 합니다'],
  [
    'relative times are not supported here, because they would be evaluated only at start-up',
    '상대 시간은 시작할 때 한 번만 계산되므로 여기서는 쓸 수 없습니다',
  ],
  ['the query would drop every record', '이 검색식은 모든 레코드를 폐기합니다'],
  [
    'a rule needs 1 to {} steps, counting each field that is set or removed',
    '규칙에는 단계가 1~{}개 있어야 합니다. 설정하거나 제거하는 필드도 각각 한 단계로 셉니다',
  ],
  ['no step can follow drop', 'drop 뒤에는 다른 단계를 둘 수 없습니다'],
  ['a rule for traces can change only attributes and the service', '트레이스 규칙은 속성과 서비스만 바꿀 수 있습니다'],
  [
    'expected drop, or a step with a value, such as `parse: json`',
    'drop 또는 parse: json처럼 값이 있는 단계가 필요합니다',
  ],
  ['begin each step with a dash of its own', '단계마다 대시(-)로 시작하세요'],
  [
    "write `- drop`, and select the records in the rule's query",
    '- drop으로 쓰고, 폐기할 레코드는 규칙의 query로 선택하세요',
  ],
  [
    'a step has one parse; add a further step in place of a pipe',
    'parse는 한 단계에 하나만 쓸 수 있습니다. 파이프 대신 단계를 추가하세요',
  ],
  [
    'expected UTC, an offset such as +09:00, or a name such as Asia/Seoul',
    '시간대는 UTC, +09:00 같은 오프셋, Asia/Seoul 같은 이름으로 쓰세요',
  ],
  [
    '`{}` is not supported in a time format; put literal text in single quotes, as in {}',
    '시간 형식에서 {} 기호는 지원하지 않습니다. 고정된 문자는 {}처럼 작은따옴표로 묶으세요',
  ],
  [
    'the format has no {}; write it like {} (MM is the month, and mm the minute)',
    '형식에 {} 항목이 없습니다. {}처럼 쓰세요(MM은 월, mm은 분)',
  ],
  ['expected a level: {} or {}', '레벨은 {}, {} 중 하나여야 합니다'],
  ['expected the name of a field', '필드 이름이 필요합니다'],
  [
    'a rule cannot change a part of the line; name an attribute',
    '규칙으로 본문의 일부를 바꿀 수는 없습니다. 속성 이름을 쓰세요',
  ],
  [
    'remove takes attributes; to hide a part of the line, use collector.mask',
    'remove는 속성에만 쓸 수 있습니다. 본문의 일부를 가리려면 collector.mask를 사용하세요',
  ],
  ['expected keep or sample', 'keep 또는 sample이어야 합니다'],
  [
    'expected a share from {} to 100%, such as 10%; to keep nothing, use drop',
    '비율은 10%처럼 {}에서 100% 사이로 쓰세요. 모두 폐기하려면 drop을 사용하세요',
  ],
  // A step of an ingestion rule that fails on a record
  ['the record has no field {}', '레코드에 {} 필드가 없습니다'],
  ['the pattern does not match {}', '패턴이 {} 필드와 일치하지 않습니다'],
  ['{} is not a JSON object', '{} 필드가 JSON 객체가 아닙니다'],
  ['{} is not a number', '{} 필드가 숫자가 아닙니다'],
  ['{} is not logfmt', '{} 필드가 logfmt 형식이 아닙니다'],
  ['the time does not have the format {}', '시간이 {} 형식과 맞지 않습니다'],
  ['the time has an unknown format; name it with `format`', '시간 형식을 알 수 없습니다. format으로 지정하세요'],
  ['the time is in the future; check `zone` and `format`', '시간이 미래입니다. zone과 format을 확인하세요'],
  ['the time is older than the retention period; check `format`', '보존 기간이 지난 시간입니다. format을 확인하세요'],
  ['the level is unknown; add it to `map`', '알 수 없는 레벨입니다. map에 추가하세요'],
  ['the id is not 16 or 32 hexadecimal digits', 'ID가 16자리 또는 32자리 16진수가 아닙니다'],
  ['the record would be too large, or have too many attributes', '레코드가 너무 커지거나 속성이 너무 많아집니다'],
  [
    'the record has too many secrets to follow them into its new fields',
    '레코드에 민감 정보가 너무 많아 새 필드에서 마스킹할 수 없습니다',
  ],
  ['time or memory has run out', '처리 시간이나 메모리가 부족합니다'],
  // Other common errors
  [
    'trace {} not found: it may not have been sampled, may have expired, or may not have arrived yet',
    '트레이스({})를 찾을 수 없습니다. 샘플링되지 않았거나, 보관 기간이 지났거나, 아직 도착하지 않았을 수 있습니다',
  ],
  [
    'trace not found; a trace id has 32 digits, but this one has {}',
    '트레이스를 찾을 수 없습니다. ID는 32자리여야 합니다(현재 {}자리)',
  ],
  [
    '{} is not a trace id: expected up to 32 hexadecimal digits',
    '{} 값은 트레이스 ID가 아닙니다. ID는 32자리 이하의 16진수여야 합니다',
  ],
  ['timed out waiting for a query thread; try again', '검색 대기 시간이 초과되었습니다. 다시 시도하세요'],
  [
    'a view named {} already exists; choose another name, or replace that view',
    '{} 보기가 이미 있습니다. 다른 이름을 쓰거나 기존 보기를 덮어쓰세요',
  ],
  [
    'there is no view named {}; it may have been renamed or deleted',
    '{} 보기가 없습니다. 누군가 이름을 바꾸거나 삭제했을 수 있습니다',
  ],
  ['a name must have 1 to {} characters and no control characters', '이름은 1~{}자이며 제어 문자를 쓸 수 없습니다'],
  [
    'cannot verify this session because the identity provider is unavailable; try again later',
    'ID 공급자가 오랫동안 응답하지 않아 세션을 확인할 수 없습니다. 공급자가 복구되면 다시 시도하세요',
  ],
  [
    'only those that the queue-bridge has fetched for consumers of the HTTP API',
    'queue-bridge가 HTTP API 컨슈머용으로 가져온 메시지만 표시됩니다',
  ],
  [
    'the cache backend is unavailable: {}; the command was not executed',
    '캐시 백엔드를 사용할 수 없어 명령을 실행하지 않았습니다: {}',
  ],
  ['key not found', '키를 찾을 수 없습니다'],
  [
    'NOPERM this requires access to all keys, but service `{}` is restricted to some (cache.services)',
    '모든 키에 대한 권한이 필요하지만 {} 서비스는 일부 키만 사용할 수 있습니다(cache.services)',
  ],
  [
    'the keys of a backend belong to the tenant `default`, but this request is for `{}`; {}',
    '백엔드의 키는 default 테넌트에 속하므로 {0} 테넌트에서는 볼 수 없습니다',
  ],
  ['this credential lacks the scope `{}`, or may not use it for this tenant', '이 테넌트에 대한 {} 권한이 없습니다'],
  [
    'the {} `{}` requires a token, but the request has none; {}',
    '{0} {1}에 접근하려면 토큰이 필요합니다. collector.bridges의 해당 항목에 token_file을 설정하세요',
  ],
  [
    'a tenant can have at most {} saved views; delete one first',
    '보기는 {}개까지 저장할 수 있습니다. 먼저 하나를 삭제하세요',
  ],
];

const escaped = (text: string) => text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
let patterns: [RegExp, string][] | undefined;

/** Translates a server message into Korean; null if it is not listed. */
export function korean(message: string): string | null {
  patterns ??= KOREAN.map(([english, text]) => [
    new RegExp(`^${english.split('{}').map(escaped).join('(.+?)')}$`, 's'),
    text,
  ]);
  for (const [pattern, text] of patterns) {
    const found = pattern.exec(message);
    if (!found) continue;
    let next = 0;
    return text.replace(/\{(\d?)\}/g, (_, place: string) => {
      next += 1;
      return found[place ? Number(place) + 1 : next] ?? '';
    });
  }
  return null;
}

/** Returns a server message in the user's language. */
export function translated(message: string): string {
  // The server adds this to "not found" while another collector is unreachable.
  const [, before, whose] = /^(.*?); (data from collector .*) may be missing$/.exec(message) ?? [];
  if (language.value === 'ko' && before && whose) {
    const names = [...whose.matchAll(/data from collector (\S+)/g)].map(([, name]) => name).join(', ');
    return `${translated(before)}. 컬렉터 ${names}의 데이터가 빠져 있을 수 있습니다`;
  }
  // An error in the query of an ingestion rule begins with its position in that query.
  const [, character, reason] = /^at character (\d+): (.*)$/s.exec(message) ?? [];
  if (language.value === 'ko' && reason) return `${character}번째 문자: ${translated(reason)}`;
  // An error in the file of a dashboard begins with its line and column.
  const [, location, problem] = /^([^\s:]+:\d+:\d+): (.*)$/s.exec(message) ?? [];
  if (language.value === 'ko' && problem) return `${location}: ${translated(problem)}`;
  // An error in a query may also end with a suggestion.
  const [, error, suggestion] = /^(.*); did you mean `(.*)`\?$/s.exec(message) ?? [];
  if (language.value === 'ko' && error) return `${translated(error)}. 수정 제안: ${suggestion}`;
  return (language.value === 'ko' && korean(message)) || message;
}
