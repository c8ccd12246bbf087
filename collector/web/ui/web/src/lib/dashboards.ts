// The API calls of dashboards, and their addresses.
import { get, post, UNLIMITED, type Schemas } from '../api/client';
import { readJson } from '../api/json';
import { hrefOf, type Changes } from '../frame/router';

export type Dashboard = Schemas['Dashboard'];
export type ShownDashboard = Schemas['ShownDashboard'];

export const listDashboards = (signal: AbortSignal) => get('/api/v1/dashboards', {}, signal, UNLIMITED);

export const showDashboard = (name: string, signal?: AbortSignal) =>
  get('/api/v1/dashboards/show', { name }, signal, UNLIMITED);

/** Makes a change, and returns the dashboard as it is then. */
export async function alterDashboard(action: 'pin' | 'change' | 'copy', body: object): Promise<ShownDashboard> {
  const response = await post(`/api/v1/dashboards/${action}`, body, undefined, UNLIMITED);
  return (await readJson(response)) as ShownDashboard;
}

/** The range and the environment that a dashboard opens with, as parameters of the address. */
export const defaultsOf = ({ since, environment }: Pick<Dashboard, 'since' | 'environment'>): Changes => ({
  since,
  ...(environment && { env: environment }),
});

export const dashboardHref = (dashboard: Pick<Dashboard, 'name' | 'since' | 'environment'>) =>
  hrefOf('/dashboard', dashboard.name, defaultsOf(dashboard));

/** A relative range in the one unit that a dashboard stores, such as `90m` for an hour and a half. */
export function asSince(milliseconds: number): string {
  const units = [
    ['d', 864e5],
    ['h', 36e5],
    ['m', 6e4],
  ] as const;
  const [unit, length] = units.find(([, size]) => milliseconds % size === 0) ?? ['m', 6e4];
  return `${Math.min(999_999, Math.ceil(milliseconds / length))}${unit}`;
}
