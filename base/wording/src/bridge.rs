//! Errors of a cache-proxy or a queue-bridge that the web UI shows.

catalogue! {
    subject: "bridge";

    backend_unavailable(reason) {
        en: "the cache backend is unavailable: {reason}; the command was not executed",
        ko: "캐시 백엔드를 사용할 수 없어 명령을 실행하지 않았습니다: {reason}",
    }

    key_not_found() {
        en: "key not found",
        ko: "키를 찾을 수 없습니다",
    }

    restricted_to_some_keys(service) {
        en: "NOPERM this requires access to all keys, but service `{service}` is restricted to some (cache.services)",
        ko: "모든 키에 대한 권한이 필요하지만 {service} 서비스는 일부 키만 사용할 수 있습니다(cache.services)",
    }

    keys_of_other_tenant(tenant) {
        en: "the keys of a backend belong to the tenant `default`, but this request is for `{tenant}`; if the token allows it, set X-Scope-OrgID to `default`",
        ko: "백엔드의 키는 default 테넌트에 속하므로 {tenant} 테넌트에서는 볼 수 없습니다",
    }

    token_missing(kind, name) {
        en: "the {kind} `{name}` requires a token, but the request has none; set `token_file` in its entry of collector.bridges to a token that it accepts",
        ko: "{kind} {name}에 접근하려면 토큰이 필요합니다. collector.bridges의 해당 항목에 token_file을 설정하세요",
    }

    token_rejected(kind, name) {
        en: "the {kind} `{name}` rejected this request's token; configure it with the collector's token file",
        ko: "{kind} {name}에서 이 요청의 토큰을 거부했습니다. 컬렉터와 같은 토큰 파일을 설정하세요",
    }
}
