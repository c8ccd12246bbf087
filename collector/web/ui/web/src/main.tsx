// Starts the page: language and theme first, so that nothing is drawn twice.
import { render } from 'preact';
import './frame/tokens.css';
import './frame/frame.css';
import { App } from './frame/app';
import { applyTheme } from './frame/theme';
import { followLinks } from './frame/router';
import { followKeys } from './frame/keys';
import { followSession } from './frame/session';

applyTheme();
followLinks();
followKeys();
followSession();
render(<App />, document.body);
