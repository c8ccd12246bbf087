// Translates the server's error messages into Korean. `{}` stands for a part that varies. A message that is not listed is
// shown in English.
import { language } from '../frame/texts';

const KOREAN: [english: string, korean: string][] = [
  // A comparison
  [
    'nothing is selected; give a query, a start or an end of the selection',
    '선택한 것이 없습니다. 검색식이나 선택 구간의 시작 또는 끝을 지정하세요',
  ],
  ['selected_end must be after selected_start', '선택 구간의 끝은 시작보다 뒤여야 합니다'],
  [
    'log records have no duration; select them with a query such as took>500',
    '로그 레코드에는 소요 시간이 없습니다. took>500 같은 검색식으로 선택하세요',
  ],
  [
    'slowest excludes other ways to select; put conditions into q',
    '가장 느린 스팬은 다른 선택 조건과 함께 쓸 수 없습니다. 조건은 검색식에 넣으세요',
  ],
  // A bucket
  [
    'this process is read-only; send changes and telemetry to a collector',
    '이 프로세스는 읽기 전용입니다. 변경과 텔레메트리는 컬렉터로 보내세요',
  ],
  ['this process is read-only; make the change at a collector', '이 프로세스는 읽기 전용입니다. 컬렉터에서 변경하세요'],
  [
    'the bucket does not answer, so the change may not be saved; try again',
    '버킷이 응답하지 않아 변경 사항이 저장되지 않았을 수 있습니다. 다시 시도하세요',
  ],
  [
    'the shared entries in the bucket cannot be read; do all collectors run the same version?',
    '버킷에 있는 공유 항목을 읽을 수 없습니다. 모든 컬렉터의 버전이 같은지 확인하세요',
  ],
  [
    'the rule files of this collector differ from those of the collector that evaluates rules; give all collectors the same files',
    '이 컬렉터의 규칙 파일이 현재 규칙을 평가하는 컬렉터의 파일과 다릅니다. 모든 컬렉터에 같은 파일을 설정하세요',
  ],
  ['the bucket has malformed {}', '버킷에 있는 {} 데이터가 손상되었습니다'],
  [
    'the incident cannot be saved: parts of this range could not be fetched from the bucket; try again',
    '이 구간의 일부 데이터를 버킷에서 가져오지 못해 저장하지 못했습니다. 다시 시도하세요',
  ],
  // An incident file
  ['an incident file is read-only', '장애 파일은 읽기 전용입니다'],
  [
    'the incident cannot be saved: it takes too long; choose a shorter range, or raise collector.query.timeout',
    '시간이 너무 오래 걸려 저장하지 못했습니다. 구간을 줄이거나 collector.query.timeout을 늘리세요',
  ],
  [
    'the incident cannot be saved: it needs too much memory; choose a shorter range, or raise collector.query.memory',
    '메모리가 부족해 저장하지 못했습니다. 구간을 줄이거나 collector.query.memory를 늘리세요',
  ],
  [
    'the incident cannot be saved: it would be too large to open; choose a shorter range',
    '파일이 너무 커서 저장하지 못했습니다. 구간을 줄이세요',
  ],
  ['at most {} fields can be masked', '필드는 {}개까지 마스킹할 수 있습니다'],
  // Silences and saved rules
  ['there is a rule named {} already; choose another name', '이름이 {}인 규칙이 이미 있습니다. 다른 이름을 쓰세요'],
  ['there is no saved rule named {}', '저장된 규칙 중에 {} 규칙이 없습니다'],
  [
    'a tenant may save {} rules; remove one first',
    '테넌트마다 규칙을 {}개까지 저장할 수 있습니다. 먼저 하나를 삭제하세요',
  ],
  [
    'this search is too large for a saved rule; shorten it, or use a rule file',
    '검색식이 너무 커서 저장할 수 없습니다. 줄이거나 규칙 파일을 사용하세요',
  ],
  [
    'this tenant has as many silences as it may have; end one first',
    '알림 중지를 더 만들 수 없습니다. 먼저 하나를 해제하세요',
  ],
  [
    'this tenant has added too many or too large silences; each counts until two days after its end',
    '알림 중지를 너무 많이 만들었습니다. 끝난 것도 이틀 동안은 한도에 포함됩니다',
  ],
  ['{} must be one line of 1 to {} characters', '{} 값은 1~{}자의 한 줄이어야 합니다'],
  ['too many changes are waiting for the disk; try again', '디스크에 기록할 변경이 너무 많습니다. 다시 시도하세요'],
  // A query
  ['unknown level; the levels are {}', '없는 레벨입니다. 사용할 수 있는 레벨: {}'],
  [
    'this is a selector of LogQL or TraceQL; here conditions need no braces, as in {}; in quotes it is text to find',
    'LogQL 또는 TraceQL 셀렉터입니다. 여기서는 {}처럼 중괄호 없이 조건을 씁니다. 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  ['a quote is opened here and never closed', '여기서 시작한 따옴표가 닫히지 않았습니다'],
  ['this parenthesis is never closed', '이 괄호가 닫히지 않았습니다'],
  ['this parenthesis closes nothing', '이 괄호에 맞는 여는 괄호가 없습니다'],
  ['the parentheses are empty', '괄호 안이 비어 있습니다'],
  ['the quotes are empty', '따옴표 안이 비어 있습니다'],
  ['parentheses are at most {} deep', '괄호는 {}단계까지 겹칠 수 있습니다'],
  ['nothing follows {}; in quotes it is a word to find', '{} 뒤에 조건이 없습니다. 단어로 찾으려면 따옴표로 묶으세요'],
  [
    'nothing comes before {}; in quotes it is a word to find',
    '{} 앞에 조건이 없습니다. 단어로 찾으려면 따옴표로 묶으세요',
  ],
  ['something to find is missing before this parenthesis', '이 괄호 앞에 찾을 내용이 없습니다'],
  [
    'something to find is missing before this pipe; in quotes | is text',
    '이 파이프 앞에 찾을 내용이 없습니다. | 문자를 찾으려면 따옴표로 묶으세요',
  ],
  [
    '{} has no field to its left; in quotes it is text to find',
    '{} 왼쪽에 필드가 없습니다. 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  [
    'a value is missing here; {}:* finds records that have the field, quotes find text',
    '값이 없습니다. 필드가 있는 레코드는 {}:* 형식으로, 텍스트는 따옴표로 묶어 찾으세요',
  ],
  ['a value is missing here; quotes find text', '값이 없습니다. 문자 그대로 찾으려면 따옴표로 묶으세요'],
  [
    'a range reads [a TO b], {a TO b} leaves its ends out, * leaves a side open; text with brackets needs quotes',
    '범위는 [a TO b]로 씁니다. {a TO b}는 양 끝을 빼고, *는 한쪽을 열어 둡니다. 대괄호가 든 텍스트는 따옴표로 묶으세요',
  ],
  ['one end of this range is a number and the other is text', '범위의 한쪽은 숫자이고 다른 쪽은 텍스트입니다'],
  [
    'one end of this range is an IPv4 address and the other an IPv6 address',
    '범위의 한쪽은 IPv4이고 다른 쪽은 IPv6입니다',
  ],
  ['this range is empty: its start comes after its end', '범위의 시작 주소가 끝 주소보다 뒤에 있습니다'],
  [
    'the slash is followed by the prefix length, 0 to {}; quotes make it text',
    '슬래시 뒤에는 프리픽스 길이(0~{})를 씁니다. 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  [
    '= and in ask for whole values; use : with stars, or quotes where the star is meant itself',
    '=와 in은 값 전체를 비교합니다. 별표는 :와 함께 쓰고, 별표 문자 자체는 따옴표로 묶으세요',
  ],
  [
    'a word has at most {} stars inside; in quotes a star is itself',
    '단어 안의 별표는 {}개까지입니다. 별표 문자 자체는 따옴표로 묶으세요',
  ],
  ['a comparison has no stars', '크기 비교에는 별표를 쓸 수 없습니다'],
  [
    'this unit is not known; durations read 900ms or 1.5s, sizes 3MB or 3MiB, and quotes compare as text',
    '알 수 없는 단위입니다. 시간은 900ms나 1.5s, 크기는 3MB나 3MiB로 쓰고, 텍스트로 비교하려면 따옴표로 묶으세요',
  ],
  ['a duration has a unit: {}', '소요 시간에는 단위가 필요합니다: {}'],
  ['the kind of a span is {}', '스팬의 kind는 internal, server, client, producer, consumer 중 하나입니다'],
  [
    'the status of a span is ok or error; that of HTTP is http.response.status_code',
    '스팬의 status는 ok 또는 error입니다. HTTP 상태는 http.response.status_code입니다',
  ],
  [
    'this is not a time; times read {}, now, today or seconds since 1970',
    '시간이 아닙니다. {}, now, today 또는 Unix 시간(초)으로 쓰세요',
  ],
  [
    'a time is compared, as in time>=-1h; a regular expression only applies to texts',
    '시간은 time>=-1h처럼 비교합니다. 정규식은 텍스트에만 쓸 수 있습니다',
  ],
  ['a time is compared, as in {} or {}', '시간은 {} 또는 {}처럼 비교합니다'],
  [
    '{} has {} hexadecimal digits; a star stands for those left out',
    '{} 값은 16진수 {}자리입니다. 나머지 자리는 별표로 대신할 수 있습니다',
  ],
  [
    'a list reads field in (a, b, "c d"); in quotes, in is a word to find',
    '목록은 field in (a, b, "c d")로 씁니다. 단어 in을 찾으려면 따옴표로 묶으세요',
  ],
  ['a list has at most {} values', '목록에는 값을 {}개까지 쓸 수 있습니다'],
  ['a path into the body has at most {} names', '본문 안의 경로는 이름 {}개까지입니다'],
  ['{} is not known: a regular expression reads {}', '{} 연산자는 없습니다. 정규식은 {}처럼 씁니다'],
  [
    'invalid regular expression: {}; in quotes it is text',
    '정규식이 잘못되었습니다({}). 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  [
    'this regular expression becomes too large; repeat less, or a smaller class: [0-9] rather than \\d, [a-z] rather than \\w',
    '정규식이 너무 커집니다. 반복을 줄이거나 \\d 대신 [0-9], \\w 대신 [a-z]를 쓰세요',
  ],
  [
    'a regular expression is at most {} bytes long; in quotes it is text',
    '정규식은 {}바이트까지입니다. 문자 그대로 찾으려면 따옴표로 묶으세요',
  ],
  ['a query has at most {} regular expressions', '정규식은 검색식 하나에 {}개까지입니다'],
  ['a query has at most {} words and comparisons', '검색식 하나의 단어와 비교는 {}개까지입니다'],
  ['a query is at most {} bytes long, this one has {}', '검색식은 {}바이트까지인데 {}바이트입니다'],
  // Pipes
  [
    'pipes are not taken here, but by {}; in quotes | is text',
    '여기서는 파이프를 쓸 수 없습니다. | 문자를 찾으려면 따옴표로 묶으세요',
  ],
  [
    'a pipe must be outside of parentheses; in quotes | is text',
    '파이프는 괄호 밖에 씁니다. | 문자를 찾으려면 따옴표로 묶으세요',
  ],
  [
    'a pipe begins with one of {}; in quotes | is text',
    '파이프는 {} 중 하나로 시작합니다. | 문자를 찾으려면 따옴표로 묶으세요',
  ],
  ['unknown pipe; there are {}', '없는 파이프입니다. 사용 가능: {}'],
  ['a query has at most {} pipes', '파이프는 {}개까지입니다'],
  [
    'the pipe {} ends before this; the next one begins with |',
    '{} 파이프는 이 앞에서 끝납니다. 다음 파이프는 |로 시작합니다',
  ],
  ['a figure reads count() or sum(bytes); there are {}', '집계는 count()나 sum(bytes)처럼 씁니다. 사용 가능: {}'],
  ['{} is followed by parentheses: {}', '{} 뒤에는 괄호가 옵니다: {}'],
  ["a field's name is missing here: {}", '필드 이름이 없습니다: {}'],
  ['a parenthesis is missing here: {}', '괄호가 없습니다: {}'],
  ['a comma is missing here: {}', '쉼표가 없습니다: {}'],
  ['a quantile is a number from 0 to 1, as in {}', '분위수는 0에서 1 사이의 수입니다. 예: {}'],
  [
    "this name is a field of the record; in quotes it is the column's",
    '레코드의 필드 이름입니다. 열 이름으로 쓰려면 따옴표로 묶으세요',
  ],
  ['a step of time reads {}', '시간 간격은 1m, 30s, 1h30m처럼 씁니다'],
  ['time can only be grouped in steps of one width', '시간 간격은 하나만 쓸 수 있습니다'],
  ['{}: a whole number from {} to {}', '{1}에서 {2} 사이의 정수를 쓰세요'],
  ['context reads context 5 or context before 2 after 10', 'context 5 또는 context before 2 after 10처럼 쓰세요'],
  [
    'parse reads parse json, parse logfmt or parse regex {}, and from a field',
    'parse json, parse logfmt, parse regex {} 중 하나를 쓰고, 필요하면 뒤에 from 필드를 쓰세요',
  ],
  ['{} reads {}', '{1}처럼 쓰세요'],
  ['{} is followed by {}, as in {}', '{} 뒤가 잘못되었습니다. 예: {2}'],
  ['{} is followed by a name', '{} 뒤에는 이름이 옵니다'],
  ['a regular expression is written between slashes, as in {}', '정규식은 슬래시 사이에 씁니다. 예: {}'],
  ['no group of this regular expression has a name, as in {}', '이 정규식에는 이름 있는 그룹이 없습니다. 예: {}'],
  ['a list in a pipe has at most {} parts', '파이프의 목록은 {}개까지입니다'],
  // Other answers that people meet
  [
    'there is no trace {}: it may not have been sampled, may be older than the retention, or may still be on its way',
    '트레이스({})를 찾을 수 없습니다. 샘플링되지 않았거나, 보관 기간이 지났거나, 아직 도착하지 않았을 수 있습니다',
  ],
  [
    'there is no such trace; an id has 32 digits, and this one has {}',
    '없는 트레이스입니다. ID는 32자리인데 {}자리입니다',
  ],
  [
    '{} is not a trace id; an id has up to 32 hexadecimal digits',
    '{} 값은 트레이스 ID가 아닙니다. ID는 16진수 32자리까지입니다',
  ],
  ['{} queries are waiting already; try again', '이미 검색 {}개가 대기 중입니다. 다시 시도하세요'],
  ['no query thread became free in time; try again', '다른 검색이 끝나지 않았습니다. 다시 시도하세요'],
  [
    'there is a view named {} already; choose another name, or replace that view',
    '{} 보기가 이미 있습니다. 다른 이름을 쓰거나 기존 보기를 덮어쓰세요',
  ],
  [
    'there is no view named {}; it may have been renamed or deleted',
    '{} 보기가 없습니다. 누군가 이름을 바꾸거나 삭제했을 수 있습니다',
  ],
  ['a name has 1 to {} characters and no control characters', '이름은 1~{}자이며 제어 문자를 쓸 수 없습니다'],
  [
    'the identity provider has not confirmed this session for too long; try again when it answers',
    'ID 공급자가 오랫동안 응답하지 않아 세션을 확인할 수 없습니다. 공급자가 복구되면 다시 시도하세요',
  ],
  ['this credential lacks the scope `{}`, or may not use it for this tenant', '이 테넌트에 대한 {} 권한이 없습니다'],
  [
    'the {} `{}` asks for a token, and this caller has none; {}',
    '{0} {1}에 접근하려면 토큰이 필요합니다. collector.bridges의 해당 항목에 token_file을 설정하세요',
  ],
  [
    '{} views are saved, the most a tenant can have; delete one first',
    '보기는 {}개까지 저장할 수 있습니다. 먼저 하나를 삭제하세요',
  ],
];

const escaped = (text: string) => text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
let patterns: [RegExp, string][] | undefined;

/** The Korean sentence for one of the server, if there is one. */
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

/** What the server said, as the reader of this page understands it best. */
export function said(message: string): string {
  // The server adds this to "not found" while another collector is away.
  const [, before, whose] = /^(.*?); (data of (?:collector|other collectors).*) may be missing$/.exec(message) ?? [];
  if (language.value === 'ko' && before && whose) {
    const names = [...whose.matchAll(/data of collector (\S+)/g)].map(([, name]) => name).join(', ');
    return `${said(before)}. ${names ? `컬렉터 ${names}` : '다른 컬렉터'}의 데이터가 빠져 있을 수 있습니다`;
  }
  return (language.value === 'ko' && korean(message)) || message;
}
