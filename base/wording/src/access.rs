//! Refusals of access control.

catalogue! {
    subject: "access";

    provider_unavailable() {
        en: "cannot verify this session because the identity provider is unavailable; try again later",
        ko: "ID 공급자가 오랫동안 응답하지 않아 세션을 확인할 수 없습니다. 공급자가 복구되면 다시 시도하세요",
    }

    scope_missing(scope) {
        en: "this credential lacks the scope `{scope}`, or may not use it for this tenant",
        ko: "이 테넌트에 대한 {scope} 권한이 없습니다",
    }

    tenant_refused() {
        en: "no access to the tenant in X-Scope-OrgID; use a token for that tenant, or name your own, which is default without tokens",
        ko: "X-Scope-OrgID의 테넌트에 접근할 수 없습니다. 그 테넌트의 토큰을 쓰거나 자신의 테넌트를 지정하세요. 토큰이 없으면 default입니다",
    }
}
