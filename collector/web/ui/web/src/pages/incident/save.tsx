// "Save as a file": downloads the range of the page as an incident file that opens at this page.
import { useEffect, useRef, useState } from 'preact/hooks';
import { address, ApiError, open } from '../../api/client';
import { withoutPrefix } from '../../api/prefix';
import { rangeParams, type Range } from '../../frame/range';
import { texts } from '../../frame/texts';
import { dateTime } from '../../frame/time';
import '../../components/create-alert.css';

const text = texts({
  en: {
    open: 'Save as file',
    about: 'Description',
    mask: 'Fields to mask (comma-separated)',
    save: 'Save file',
    saving: 'Saving…',
    close: 'Close',
    holds: (start: string, end: string) =>
      `The file includes the logs, traces, metrics and findings of all services from ${start} to ${end}.`,
    secrets: 'Any detected tokens, passwords, card numbers and resident registration numbers are also masked.',
    saved: 'File saved. Open it on any machine with',
    silent: 'The server is not responding. Try again.',
  },
  ko: {
    open: '파일로 저장',
    about: '설명',
    mask: '마스킹할 필드(쉼표로 구분)',
    save: '파일 저장',
    saving: '저장 중…',
    close: '닫기',
    holds: (start: string, end: string) =>
      `${start}부터 ${end}까지 모든 서비스의 로그, 트레이스, 메트릭, 탐지 결과가 포함됩니다.`,
    secrets: '감지된 토큰, 비밀번호, 카드 번호, 주민등록번호도 마스킹합니다.',
    saved: '파일을 저장했습니다. 어디서든 다음 명령으로 열 수 있습니다:',
    silent: '서버가 응답하지 않습니다. 다시 시도하세요.',
  },
});

interface Saved {
  service: string;
  about: string;
  range: Range;
  /** The address of this page. */
  link: string;
}

export function SaveFile(saved: Saved) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="act tell-me" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {text().open}
      </button>
      {isOpen && <Form {...saved} close={() => setOpen(false)} />}
    </>
  );
}

function Form({ service, about, range, link, close }: Saved & { close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const [state, setState] = useState<'new' | 'saving' | 'saved' | ApiError>('new');
  const name = `${service.replace(/[^\p{L}\p{N}]+/gu, '-')}-${rangeParams(range).start.slice(0, 10)}.incident`;
  // A plain link would save a refusal as if it were the file.
  const save = async (form: FormData) => {
    const view = new URL(link);
    view.searchParams.delete('tenant');
    const params = {
      ...rangeParams(range),
      about: String(form.get('about')),
      mask: String(form.get('mask')),
      view: withoutPrefix(view.pathname) + view.search,
    };
    const file = URL.createObjectURL(await (await open(address('/api/v1/incident/file', params), {})).blob());
    Object.assign(document.createElement('a'), { href: file, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(file), 60_000);
  };
  const submit = (event: Event) => {
    event.preventDefault();
    setState('saving');
    save(new FormData(event.target as HTMLFormElement)).then(
      () => setState('saved'),
      (error) => setState(error instanceof ApiError ? error : new ApiError(0, '')),
    );
  };
  return (
    <dialog
      class="keys telling"
      ref={dialog}
      aria-label={text().open}
      onClose={close}
      onKeyDown={(event) => event.stopPropagation()}
    >
      <h2>{text().open}</h2>
      <p>
        {text().holds(dateTime(range.start), dateTime(range.end))} {text().secrets}
      </p>
      <form onSubmit={submit}>
        <label class="whole">
          {text().about}
          <input name="about" defaultValue={about} maxLength={300} />
        </label>
        <label class="whole">
          {text().mask}
          <input name="mask" placeholder="user.email, client.address" spellcheck={false} />
        </label>
        <p class="whole" role="status">
          {state === 'saved' && (
            <>
              {text().saved} <b>outrigger incident open {name}</b>
            </>
          )}
          {state instanceof ApiError && <span class="wrong">{state.isSilence ? text().silent : state.text}</span>}
        </p>
        <button class="act" type="submit" disabled={state === 'saving'}>
          {state === 'saving' ? text().saving : text().save}
        </button>
      </form>
      <button class="act" type="button" onClick={() => dialog.current?.close()}>
        {text().close}
      </button>
    </dialog>
  );
}
