//! The headline and the remarks of a finding in Korean, for notifications.
//!
//! Always true: they have the same facts and figures as those of [`crate::headline`], in the terms of the web UI.

use crate::fault::{DetailKind, Fault, FaultKind};
use crate::finding::Finding;
use crate::headline::{Durations, NAMES_MAX, first_line, per_minute, percent};
use infrastructure::{Facts, ProblemKind};

/// Most pods that a headline lists, as in [`Facts::title`].
const PODS_MAX: usize = 2;

impl Finding {
    /// [`Finding::headline`] in Korean, such as `payment: POST /charges의 87% 실패`.
    pub fn korean_headline(&self) -> String {
        let what = match self {
            Finding::Fault(fault) => describe(fault),
            Finding::Pattern(pattern) => {
                let kind = match (pattern.source.is_returned(), pattern.is_error) {
                    (true, _) => "해결된 예외 재발",
                    (false, true) => "새 오류 로그",
                    (false, false) => "새 경고 로그",
                };
                format!("{kind}: {}", first_line(&pattern.message))
            }
        };
        format!("{}: {what}", self.service())
    }
}

impl Fault {
    /// [`Fault::remarks`] in Korean.
    pub fn korean_remarks(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(step) = self.detail(DetailKind::Frequent) {
            lines.push(format!(
                "해당 단계가 표본 요청의 {}에서 실행됨(이전 {})",
                percent(step.value),
                percent(step.before)
            ));
        }
        if self.is_unanswered() {
            lines.extend(self.error.as_ref().map(|error| format!("호출한 {} 측 오류: {error}", self.reporter())));
        }
        lines.extend(self.statement.as_ref().map(|statement| format!("DB 쿼리: {statement}")));
        lines
    }
}

fn describe(fault: &Fault) -> String {
    let work = work(fault);
    let names = fault.detail.as_ref().map_or_else(String::new, |detail| listed(&detail.names));
    let value = fault.detail.as_ref().map_or(0.0, |detail| detail.value);
    let usual = fault.detail.as_ref().map_or(0.0, |detail| detail.before);
    let queue = fault.called.as_ref().map(|queue| &queue.name);
    match fault.kind {
        FaultKind::Failure => failure(fault, &work, &names),
        FaultKind::Delay if fault.detail(DetailKind::Frequent).is_some() => {
            format!("{work} 지연({}): {names} 실행 빈도 증가", durations(fault))
        }
        FaultKind::Delay => format!("{work} 지연({})", durations(fault)),
        FaultKind::Refusals => format!("{} 거부(상태 코드 {names})", affected(fault, &work)),
        FaultKind::Wait => {
            format!("{}메시지 대기 시간 증가", queue.map_or_else(String::new, |name| format!("{name} ")))
        }
        FaultKind::Missing => match fault.detail(DetailKind::MissingLines).and_then(|lines| lines.names.first()) {
            Some(line) => format!("{work}에서 \"{}\" 로그 누락", line.lines().next().unwrap_or("")),
            None => format!("{work}에서 {names} 누락"),
        },
        FaultKind::Silence => {
            let handled = queue.map_or_else(|| "요청".to_owned(), |name| format!("{name} 메시지"));
            let sent =
                fault.detail(DetailKind::Sent).map_or_else(String::new, |_| format!("(그동안 {value}건 전송됨)"));
            format!("{handled} 처리 중단{sent}")
        }
        FaultKind::Traffic => {
            let now = per_minute(fault.during.affected, fault.counted);
            let before = per_minute(fault.before.affected, fault.baseline);
            format!("트래픽 감소(분당 {now:.1}건, 이전 {before:.1}건)")
        }
        FaultKind::Backlog => format!("{names}에 메시지 {value}건 적체"),
        FaultKind::Down => format!("{names} 스크레이프 실패"),
        FaultKind::Cpu => format!("{names}의 CPU 사용량이 한도의 {}", percent(value)),
        FaultKind::Memory => format!("{names}의 메모리 사용량이 한도의 {}", percent(value)),
        FaultKind::Heap => format!("{names}의 GC 후 힙 사용량이 한도의 {}", percent(value)),
        FaultKind::Gc => format!("{names}에서 실행 시간의 {}를 GC에 사용", percent(value)),
        FaultKind::Pool => format!("{names}의 커넥션 풀 고갈({value:.0}건 대기)"),
        FaultKind::Threads => format!("{names}의 스레드 {value:.0}개(이전 {usual:.0}개)"),
        FaultKind::Workers => format!("{names}의 요청 스레드 사용률 {}", percent(value)),
        FaultKind::Instance => format!("인스턴스 {usual}개 중 {value}개 중단({names})"),
        FaultKind::DeadLetters => match fault.dead_letter() {
            Some(id) => fault.with_reason(format!("{names}의 메시지 {id} 데드 레터로 이동")),
            None if value < 2.0 => format!("{names}에서 데드 레터 1건 발생"),
            None => format!("{names}에서 2분간 데드 레터 {value}건 발생"),
        },
        FaultKind::Unsettled => format!("{names}에서 1분간 처리 완료 없이 {value}건 재전달"),
        FaultKind::Infrastructure(_) => fault.infrastructure.as_ref().map(problem).unwrap_or_default(),
    }
}

fn failure(fault: &Fault, work: &str, names: &str) -> String {
    if fault.detail(DetailKind::Messages).is_some() {
        return fault.with_reason(format!("{work}에서 메시지 {names} 반복 실패"));
    }
    let figures = format!("{} 실패", affected(fault, work));
    let reason = if fault.detail(DetailKind::ExpiredLeases).is_some() {
        "메시지 처리 완료 전에 리스 만료"
    } else if fault.is_unanswered() {
        "응답 없음"
    } else if let Some(error) = &fault.error {
        error
    } else {
        return figures;
    };
    format!("{reason} — {figures}")
}

/// The work with its affected share, or with a count if uneven sampling would distort the share.
fn affected(fault: &Fault, work: &str) -> String {
    if fault.is_sampled_unevenly {
        return format!("{work} {}건", fault.during.affected);
    }
    format!("{work}의 {}", percent(fault.affected_share()))
}

fn work(fault: &Fault) -> String {
    let work = match (&fault.caller, &fault.called, fault.detail(DetailKind::Callees)) {
        (Some(caller), ..) => format!("{}에서 온 호출", caller.name),
        (_, Some(called), _) => format!("{} 호출", called.name),
        (.., Some(callees)) => format!("{} 호출", listed(&callees.names)),
        _ if fault.operations.is_empty() => "요청".to_owned(),
        _ => listed(&fault.operations),
    };
    match &fault.only {
        Some(only) => format!("{}={}인 {work}", only.field, only.value),
        None => work,
    }
}

fn durations(fault: &Fault) -> String {
    match fault.durations() {
        Durations::SlowSpans { threshold } => {
            format!("{}건 중 {}건 {threshold} 이상 소요", fault.during.stats.requests, fault.during.affected)
        }
        Durations::Percentile { name, now, before: Some(before) } => format!("{name} {now}, 이전 {before}"),
        Durations::Percentile { name, now, before: None } => format!("{name} {now}"),
    }
}

fn problem(facts: &Facts) -> String {
    let Facts { part, reason, value, target, .. } = facts;
    let share = format!("{:.0}%", (value * 100.0).floor());
    let because = if reason.is_empty() { String::new() } else { format!("({reason})") };
    let pods = first_names(&facts.pods, PODS_MAX);
    match facts.kind {
        ProblemKind::OutOfMemory => format!("메모리 부족: {pods}의 {part} 컨테이너 {value}회 재시작"),
        ProblemKind::CrashLoop => format!("크래시 루프: {pods}의 {part} 컨테이너 {value}회 재시작{because}"),
        ProblemKind::Rollout if *target == 0.0 => format!("롤아웃 기한 초과{because}"),
        ProblemKind::Rollout => format!("롤아웃 정체: 새 파드 {target}개 중 {value}개 준비됨{because}"),
        ProblemKind::Unavailable if value >= target => format!("{pods} 파드가 시작되지 않음{because}"),
        ProblemKind::Unavailable => format!("파드 {target}개 중 {value}개 준비됨{because}"),
        ProblemKind::NodeNotReady if *value == 0.0 => "노드 준비 안 됨".to_owned(),
        ProblemKind::NodeNotReady => format!("노드 준비 안 됨(파드 {value}개)"),
        ProblemKind::NodePressure => format!("노드 리소스 부족{because}"),
        ProblemKind::Disk | ProblemKind::Volume => {
            let noun = if facts.kind == ProblemKind::Disk { "디스크" } else { "볼륨" };
            match &**reason {
                "inodes" => format!("{noun} {part} inode 사용률 {share}"),
                "filling" => format!("{noun} {part} 사용률 {share}, 약 {} 후 가득 참", rough_duration(*target)),
                _ => format!("{noun} {part} 사용률 {share}"),
            }
        }
        ProblemKind::HostCpu => format!("호스트 CPU 사용률 {share}"),
        ProblemKind::HostMemory => format!("호스트 메모리 사용률 {share}"),
    }
}

fn rough_duration(seconds: f64) -> String {
    let minutes = (seconds / 60.0).round().max(2.0);
    if minutes < 90.0 { format!("{minutes}분") } else { format!("{}시간", (minutes / 60.0).round()) }
}

fn listed(names: &[Box<str>]) -> String {
    first_names(names, NAMES_MAX)
}

fn first_names(names: &[impl AsRef<str>], count_max: usize) -> String {
    let shown: Vec<&str> = names.iter().take(count_max).map(AsRef::as_ref).collect();
    let rest = if names.len() > count_max { " 등" } else { "" };
    shown.join(", ") + rest
}
