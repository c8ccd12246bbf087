// Says that the code of a dialog could not be fetched. Browsers do not retry a failed module, so only a reload helps.
import { texts } from '../frame/texts';

const text = texts({
  en: { failed: 'The dialog could not be loaded.', reload: 'Reload' },
  ko: { failed: '대화 상자를 불러오지 못했습니다.', reload: '새로고침' },
});

export function LoadFailure() {
  return (
    <span role="alert">
      {text().failed}{' '}
      <button type="button" class="act" onClick={() => location.reload()}>
        {text().reload}
      </button>
    </span>
  );
}
