// Starts the page: language and theme first, so that nothing is drawn twice.
import { render } from 'preact';
import './frame/tokens.css';
import './frame/frame.css';
import { withPrefix } from './api/prefix';
import { App } from './frame/app';
import { followEnvironments } from './frame/environment';
import { applyTheme } from './frame/theme';
import { followLinks } from './frame/router';
import { followKeys } from './frame/keys';
import { followSession } from './frame/session';

// Browsers resolve the icon's relative address again after each navigation.
document.querySelector('link[rel=icon]')?.setAttribute('href', withPrefix('/ui/mark.svg'));
applyTheme();
followLinks();
followKeys();
followSession();
followEnvironments();
render(<App />, document.body);
