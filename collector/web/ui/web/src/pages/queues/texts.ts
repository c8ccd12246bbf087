import { texts } from '../../frame/texts';

const messages = (number: string) => `${number} ${number === '1' ? 'message' : 'messages'}`;
const letters = (number: string) => `${number} dead ${number === '1' ? 'letter' : 'letters'}`;

export const text = texts({
  en: {
    title: 'Queues', empty: 'Nothing has been published yet', emptyThen: 'The first message creates its topic:',
    dead: letters, deadOf: (subscription: string, topic: string) => `in topic ${topic}, subscription ${subscription}`,
    left: (number: string) => `${messages(number)} waiting without a consumer`, leftOf: (subscription: string, topic: string, age: string) => `in topic ${topic}, subscription ${subscription}, the oldest for ${age}`,
    calm: 'Consumers are keeping up', calmThen: (waiting: string, flight: string) => `${waiting} waiting, ${flight} in flight`,
    topic: 'Topic', subscription: 'Subscription', waiting: 'waiting', oldest: 'oldest', flight: 'in flight', deadShort: 'dead letters',
    unread: (number: string) => `no subscription, ${number} kept`,
    reasons: { max_attempts: 'out of attempts', rejected: 'rejected by the consumer', unroutable: 'no queue is bound for it at the broker' } as Record<string, string>,
    noError: 'No error given', none: 'No dead letters here.', first: (shown: string, all: string) => `These are the first ${shown} of ${all}.`,
    back: 'Send back', backAll: 'Send all back', backChosen: (number: string) => `Send ${number} back`, delete: 'Delete', deleteAll: 'Delete all', deleteChosen: (number: string) => `Delete ${number}`,
    sure: (number: string) => `Delete ${letters(number)} permanently?`, sureYes: 'Delete permanently', keep: 'Keep',
    choose: (id: string) => `Select message ${id}`, chooseAll: 'Select all in this group', attempts: (number: string) => `${number} ${number === '1' ? 'attempt' : 'attempts'}`,
    trace: 'Trace', logs: 'Log records', more: (number: string) => `${number} more`, content: 'Content', close: 'Close',
    done: (number: string) => `${messages(number)} sent back`, gone: (number: string) => `${letters(number)} deleted`, all: 'All',
  },
  ko: {
    title: '큐', empty: '아직 발행된 메시지가 없습니다', emptyThen: '첫 메시지를 보내면 토픽이 만들어집니다:',
    dead: (number: string) => `처리하지 못한 메시지 ${number}건`, deadOf: (subscription: string, topic: string) => `토픽 ${topic}, 구독 ${subscription}`,
    left: (number: string) => `메시지 ${number}건이 소비자 없이 대기 중입니다`, leftOf: (subscription: string, topic: string, age: string) => `토픽 ${topic}, 구독 ${subscription}, 최장 대기 ${age}`,
    calm: '메시지가 밀리지 않고 처리되고 있습니다', calmThen: (waiting: string, flight: string) => `대기 ${waiting}건, 처리 중 ${flight}건`,
    topic: '토픽', subscription: '구독', waiting: '대기', oldest: '최장 대기', flight: '처리 중', deadShort: '처리 실패',
    unread: (number: string) => `구독 없음, 메시지 ${number}건 보관 중`,
    reasons: { max_attempts: '최대 시도 횟수 초과', rejected: '소비자가 거부함', unroutable: '브로커에 바인딩된 큐가 없음' } as Record<string, string>,
    noError: '설명 없음', none: '처리하지 못한 메시지가 없습니다.', first: (shown: string, all: string) => `${all}건 중 앞의 ${shown}건을 묶어 표시합니다.`,
    back: '다시 보내기', backAll: '모두 다시 보내기', backChosen: (number: string) => `${number}건 다시 보내기`, delete: '삭제', deleteAll: '모두 삭제', deleteChosen: (number: string) => `${number}건 삭제`,
    sure: (number: string) => `메시지 ${number}건을 영구히 삭제할까요?`, sureYes: '영구 삭제', keep: '취소',
    choose: (id: string) => `메시지 ${id} 선택`, chooseAll: '이 묶음 모두 선택', attempts: (number: string) => `시도 ${number}회`,
    trace: '트레이스', logs: '로그 레코드', more: (number: string) => `${number}건 더 보기`, content: '내용', close: '닫기',
    done: (number: string) => `메시지 ${number}건을 다시 보냈습니다`, gone: (number: string) => `메시지 ${number}건을 삭제했습니다`, all: '전체',
  },
});
