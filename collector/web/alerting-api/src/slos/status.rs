//! Computes the figures of SLOs from the stored span metrics, and their states from the alerts of their rules.
//!
//! Always true:
//! - an SLO counts the requests of its own environment, whichever the caller has selected;
//! - counts that may lack data, during a replay or while a collector is missing, are shown with a warning and read again.

use crate::limits::{SLO_COUNTING_TIME, SLO_FINE_CHART_MAX, SLO_FINE_CHART_POINTS, SLO_REFRESHING_TIME};
use alerts::RuleRegistry;
use api_core::query::QueryContext;
use api_types::alerting::RuleOrigin;
use api_types::slos::{SloBudget, SloBurnDown, SloState, SloStatus};
use basics::{ErrorClass, TenantId, TenantName, millis};
use promql::{Engine, PromqlError, Settings, Steps};
use rules::{AlertState, ErrorBudget, FAST_BURN_ALERT, RequestHistory, RuleView, SLO_PERIOD, SLOW_BURN_ALERT, Slo};
use service::ApiError;
use service::json::Time;
use wording::Wording;

const MINUTE_MS: i64 = 60_000;
const DAY_MS: i64 = 86_400_000;

/// Reads the span metrics of one tenant at one moment.
struct Reader<'a> {
    ctx: &'a QueryContext<'a>,
    book: &'a RuleRegistry,
    tenant: &'a TenantName,
    engine: Engine<'a>,
    now_ms: i64,
    /// Why the metrics may be incomplete.
    gap: Option<Wording>,
}

/// Returns the SLOs that the request selects, the worst first, and the problems to show with them.
pub(super) fn list(
    ctx: &QueryContext<'_>,
    book: &RuleRegistry,
    tenant: &TenantName,
    service: Option<&str>,
) -> (Vec<SloStatus>, Vec<Wording>) {
    let slos = book.slos.for_tenant(tenant);
    let mut problems = Vec::new();
    let mut selected: Vec<_> = slos.configured.into_iter().map(|slo| (slo, None)).collect();
    match slos.saved {
        Ok(all) => selected.extend(all.into_iter().map(|saved| {
            (saved.slo, Some(RuleOrigin { by: saved.by.into(), at: Time::from_unix_ms(saved.saved_ms) }))
        })),
        Err(error) => problems.push(error.into_wording()),
    }
    // The thread that evaluates the saved SLOs rests while the file of saved rules is damaged.
    problems.extend(book.saved.for_tenant(tenant).err().map(ApiError::into_wording));
    selected.retain(|(slo, _)| is_selected(ctx, slo, service));
    let mut statuses: Vec<SloStatus> = with_reader(ctx, book, tenant, |reader| {
        problems.extend(reader.gap.clone());
        selected.into_iter().map(|(slo, saved)| SloStatus { saved, ..reader.status(&slo) }).collect()
    });
    let remaining = |status: &SloStatus| status.budget.as_ref().map_or(f64::INFINITY, |budget| budget.remaining);
    statuses.sort_by(|left, right| left.state.cmp(&right.state).then(remaining(left).total_cmp(&remaining(right))));
    (statuses, problems)
}

/// Returns how the current budget of an SLO was spent.
pub(super) fn burn_down(
    ctx: &QueryContext<'_>,
    book: &RuleRegistry,
    tenant: &TenantName,
    slo: &Slo,
) -> Result<SloBurnDown, ApiError> {
    with_reader(ctx, book, tenant, |reader| reader.burn_down(slo))
        .map_err(|error| ApiError::new(ErrorClass::Overloaded, error.to_string()))
}

fn is_selected(ctx: &QueryContext<'_>, slo: &Slo, service: Option<&str>) -> bool {
    let indicator = slo.indicator();
    let selected_environment = ctx.state.environment.as_ref();
    let is_in_environment =
        indicator.environment.is_empty() || selected_environment.is_none_or(|name| *name.0 == *indicator.environment);
    is_in_environment && service.is_none_or(|service| covers(&indicator.service, service))
}

/// Whether an SLO of `own` is about this service, whose name may end with its namespace.
fn covers(own: &str, service: &str) -> bool {
    service.strip_prefix(own).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

fn with_reader<T>(
    ctx: &QueryContext<'_>,
    book: &RuleRegistry,
    tenant: &TenantName,
    work: impl FnOnce(&Reader<'_>) -> T,
) -> T {
    let metrics = &ctx.state.metrics;
    let gap =
        if metrics.ingest.is_replaying() { Some(wording::storage::samples_replaying()) } else { ctx.lacks().wording() };
    let series = metrics.history.snapshot(ctx.tenant.unwrap_or(TenantId::UNKNOWN));
    let limits = ctx.guard.for_series();
    let settings = Settings::default();
    let engine = Engine { source: &series, watch: &limits, workers: &limits, settings: &settings };
    work(&Reader { ctx, book, tenant, engine, now_ms: ctx.state.clock.now().as_millis(), gap })
}

impl Reader<'_> {
    fn status(&self, slo: &Slo) -> SloStatus {
        let indicator = slo.indicator();
        let mut status = SloStatus {
            name: slo.name().to_owned(),
            has_default_name: slo.has_default_name(),
            service: indicator.service.clone(),
            route: Some(indicator.route.clone()).filter(|route| !route.is_empty()),
            environment: Some(indicator.environment.clone()).filter(|name| !name.is_empty()),
            latency: indicator.latency_text(),
            objective: slo.objective(),
            state: SloState::Unknown,
            budget: None,
            is_counting: false,
            burn_rate: None,
            error: None,
            saved: None,
        };
        let figures_error = self.add_figures(slo, &mut status).err().map(|error| error.to_string());
        let groups = self.book.slo_groups(self.tenant, slo);
        let rules: Vec<&RuleView> = groups.iter().flat_map(|group| &group.rules).collect();
        status.state = match &status.budget {
            _ if is_firing(&rules, FAST_BURN_ALERT) => SloState::FastBurn,
            _ if is_firing(&rules, SLOW_BURN_ALERT) => SloState::SlowBurn,
            Some(budget) if budget.remaining <= 0.0 => SloState::Exhausted,
            Some(_) => SloState::Ok,
            None if status.is_counting || figures_error.is_some() => SloState::Unknown,
            None => SloState::NoRequests,
        };
        status.error = figures_error.or_else(|| rules.iter().find_map(|rule| rule.error.clone()));
        status
    }

    fn add_figures(&self, slo: &Slo, status: &mut SloStatus) -> Result<(), PromqlError> {
        let history = self.history(slo)?;
        status.is_counting = !history.is_complete(self.now_ms);
        if !status.is_counting {
            status.budget = history.error_budget(slo).map(|budget| self.shown_budget(&budget));
        }
        status.burn_rate = slo.burn_rate(&self.engine, self.now_ms)?;
        Ok(())
    }

    fn shown_budget(&self, budget: &ErrorBudget) -> SloBudget {
        SloBudget {
            requests: budget.counts.requests,
            bad_requests: budget.counts.bad,
            allowed_bad_requests: budget.allowed,
            achieved: 100.0 * budget.achieved(),
            remaining: 100.0 * budget.remaining(),
            since: Time::from_unix_ms(budget.since_ms),
            // A quiet night at the start of the period is no lack of data.
            is_partial: self.now_ms - budget.since_ms < millis(SLO_PERIOD) - DAY_MS,
        }
    }

    /// The hourly counts of an SLO, as current as the time of this request allows.
    fn history(&self, slo: &Slo) -> Result<RequestHistory, PromqlError> {
        let indicator = slo.indicator();
        let mut history = self.book.slos.history(self.tenant, indicator);
        let time_max = if history.is_complete(self.now_ms) { SLO_REFRESHING_TIME } else { SLO_COUNTING_TIME };
        let refreshed = history.refresh(indicator, &self.engine, self.now_ms, &|| self.ctx.took() < time_max);
        if self.gap.is_some() {
            history.expire(self.now_ms);
        }
        self.book.slos.keep_history(self.tenant, indicator, history.clone());
        refreshed.map(|()| history)
    }

    fn burn_down(&self, slo: &Slo) -> Result<SloBurnDown, PromqlError> {
        let history = self.history(slo)?;
        let Some(budget) = history.error_budget(slo) else { return Ok(SloBurnDown::default()) };
        if !history.is_complete(self.now_ms) {
            return Ok(SloBurnDown::default());
        }
        let length_ms = self.now_ms - budget.since_ms;
        let (ends_ms, counts): (Vec<i64>, Vec<_>) = if length_ms > millis(SLO_FINE_CHART_MAX) {
            history.hours().unzip()
        } else {
            let step_ms = (length_ms / SLO_FINE_CHART_POINTS / MINUTE_MS + 1) * MINUTE_MS;
            let count = length_ms / step_ms + 1;
            let steps =
                Steps { first_ms: budget.since_ms + step_ms, last_ms: budget.since_ms + count * step_ms, step_ms };
            let ends_ms = (1..=count).map(|step| budget.since_ms + step * step_ms);
            (ends_ms.collect(), slo.indicator().counts(&self.engine, steps)?)
        };
        let times_ms = std::iter::once(budget.since_ms).chain(ends_ms);
        let shares = std::iter::once(1.0).chain(budget.burn_down(counts.into_iter()));
        Ok(SloBurnDown {
            times: times_ms.map(|time_ms| time_ms.min(self.now_ms) / 1_000).collect(),
            remaining: shares.map(|share| 100.0 * share).collect(),
        })
    }
}

fn is_firing(rules: &[&RuleView], alert_name: &str) -> bool {
    let mut alerts = rules.iter().filter(|view| view.rule.name() == alert_name).flat_map(|view| &view.alerts);
    alerts.any(|alert| alert.state == AlertState::Firing)
}
