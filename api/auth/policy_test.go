package auth_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/auth"
)

type obj = map[string]any

func store(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// filesOf writes files, of which policy.yaml and those in policy.d count.
func filesOf(t *testing.T, contents map[string]string) auth.PolicyFiles {
	t.Helper()
	dir := t.TempDir()
	store(t, filepath.Join(dir, "policy.d", ".keep"), "not: [yaml")
	for name, content := range contents {
		store(t, filepath.Join(dir, name), content)
	}
	return auth.PolicyFiles{File: filepath.Join(dir, "policy.yaml"), Dirs: []string{filepath.Join(dir, "policy.d")}}
}

func yamlOf(rules obj) (text []byte) {
	for _, name := range slices.Sorted(maps.Keys(rules)) {
		value, _ := json.Marshal(rules[name])
		text = fmt.Appendf(text, "%q: %s\n", name, value)
	}
	return text
}

// described returns Keystone's description of a token with a scope.
func described(user string, scope obj, roles ...string) obj {
	token, named := maps.Clone(scope), []obj{}
	for _, role := range roles {
		named = append(named, obj{"name": role})
	}
	token["roles"], token["expires_at"] = named, "2999-01-01T00:00:00Z"
	token["user"] = obj{"id": user, "name": user, "domain": obj{"id": "d1", "name": "d"}}
	return obj{"token": token}
}

// describer is a Keystone that knows the descriptions of tokens.
type describer map[string]obj

func (d describer) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost {
		return issued{}.RoundTrip(r)
	}
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(d[r.Header.Get("X-Subject-Token")])
	return w.Result(), err
}

// identified returns the caller with a token, and with that of a service unless it is nil.
func identified(t *testing.T, token, service obj) auth.Caller {
	t.Helper()
	k, err := auth.NewKeystone(auth.KeystoneConfig{
		AuthURL: "http://keystone/v3", CredentialID: "c", Password: func() (string, error) { return "secret", nil },
		HTTP: &http.Client{Transport: describer{"user": token, "service": service}},
	})
	if err != nil {
		t.Fatal(err)
	}
	r := auth.Request{Token: "user", ForRules: true}
	if service != nil {
		r.ServiceToken = "service"
	}
	caller, err := auth.Identify(t.Context(), k, r)
	if err != nil {
		t.Fatal(err)
	}
	return caller
}

func parsed(t *testing.T, content string) *auth.Policies {
	t.Helper()
	p, err := auth.ParsePolicies("f", []byte(content))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestWhichRolesAFileLeaves(t *testing.T) {
	t.Parallel()
	const failover, all = "lockstep:failovers:create", "admin operator reader member viewer"
	for _, tt := range []struct{ file, policy, want string }{
		{`volume:delete: role:ADMIN`, "volume:delete", "admin"},
		{`volume:delete: ""`, "volume:delete", all},
		{`volume:delete: [[role:reader, role:viewer], [role:admin]]`, "volume:delete", "admin viewer"},
		{"{\r\n\t\"volume:delete\":[\"role:admin\"]\r\n}", "volume:delete", "admin"},
		{"volume:delete: '@'\nvolume:delete: role:admin", "volume:delete", "admin"},
		{"volume:delete: []", "volume:delete", ""},
		{"volume:delete: []\nvolume:get: [admin]", "volume:delete", ""},
		{"volume:delete: []\nadmin_api: [[is_admin:True]]", "volume:delete", all},
		{"volume:delete: rule:ours\nours: [viewer]", "volume:delete", "viewer"},
		{"volume:delete: rule:missing", "volume:delete", ""},
		{"volume:delete: rule:missing\ndefault: role:admin", "volume:delete", "admin"},
		{"default: '!'", "volume:delete", "admin operator member"},
		{"volume_extension:types_manage: role:member", "volume_extension:type_delete", "admin operator member"},
		{"volume_extension:types_manage: rule:volume_extension:type_delete", "volume_extension:type_delete", "admin"},
		{"volume_extension:type_create: rule:admin_api", "volume_extension:type_create", "admin"},
		{"xena_system_admin_or_project_member: role:admin", "volume:delete", "admin operator"},
		{"xena_system_admin_or_project_member: '@'", "group:failover_replication", "admin operator"},
		{"admin_api: '!'", "clusters:get", "operator reader"},
		{"admin_api: '!'", "lockstep:restore", ""},
		{"admin_api: '@'", "lockstep:restore", "admin"},
		{"admin_api: '!'", failover, "operator"},
		{"volume:failover_host: role:dr", failover, "operator"},
		{"volume:failover_host: role:dr\n" + failover + ": [admin]", failover, "admin"},
		{"volume:failover_host: [operator]", failover, "admin operator"},
		{"context_is_admin: [admin]", "volume_extension:volume_host_attribute", "admin"},
		{"context_is_admin: [admin, member]", "volume_extension:type_create", "admin"},
		{"context_is_admin: role:member", "volume_extension:type_create", "admin operator member"},
	} {
		p := parsed(t, tt.file)
		may := slices.DeleteFunc(auth.Roles(), func(role string) bool { return !p.Allows(tt.policy, []string{role}) })
		if got := strings.Join(may, " "); got != tt.want {
			t.Errorf("%q: %s allows %q, want %q", tt.file, tt.policy, got, tt.want)
		}
	}
}

func TestOldDefaultsLetReadersWrite(t *testing.T) {
	t.Parallel()
	for _, old := range []bool{false, true} {
		p, err := auth.LoadPolicies(auth.PolicyFiles{OldDefaults: old}, nil)
		if err != nil || p.Allows("volume:delete", []string{auth.RoleViewer}) != old || p.Allows("clusters:get", []string{auth.RoleMember}) {
			t.Errorf("old defaults %t: %v", old, err)
		}
	}
}

func TestRulesSeeTheToken(t *testing.T) {
	t.Parallel()
	project, theirs := obj{"project": obj{"id": "p", "domain": obj{"id": "d2"}}, "is_admin_project": false}, auth.Target{Project: "q", User: "v"}
	for rule, token := range map[string]obj{
		"role:storage and project_domain_id:d2 and is_admin_project:False": described("u", project, "Storage"),
		"role:reader and system_scope:all":                                 described("u", obj{"system": obj{"all": true}}, "reader"),
		"domain_id:d3 and user_domain_id:d1":                               described("u", obj{"domain": obj{"id": "d3"}}, "reader"),
		"user_id:%(user_id)s and not project_id:%(project_id)s":            described("v", project, "reader"),
	} {
		p := parsed(t, "volume:delete: "+rule)
		if !p.RightsOf(identified(t, token, nil)).Allows("volume:delete", theirs) {
			t.Errorf("%s refuses %v", rule, token)
		}
		if p.RightsOf(identified(t, described("w", obj{"project": obj{"id": "q"}}, "admin"), nil)).Allows("volume:delete", theirs) {
			t.Errorf("%s allows another caller", rule)
		}
	}
}

func TestSeeingAllProjectsIsNoRightToChangeThem(t *testing.T) {
	t.Parallel()
	r := parsed(t, "context_is_admin: role:auditor").RightsOf(identified(t, described("u", obj{"project": obj{"id": "p"}}, "auditor", "member"), nil))
	if !r.Allows(auth.PolicyAllProjects, r.Own()) || !r.Allows("volume:delete", r.Own()) || r.Allows("volume:delete", auth.Target{Project: "q", User: "v"}) {
		t.Error("the auditor must see all projects, and change only its own")
	}
}

// chain returns rules that each refer to the next one, in the way of a format.
func chain(length int, format string) string {
	text := "volume:get: rule:r0\n"
	for i := range length {
		text += fmt.Sprintf("r%d: %s\n", i, strings.ReplaceAll(format, "NEXT", fmt.Sprint("rule:r", i+1)))
	}
	return text + fmt.Sprintf("r%d: '@'\n", length)
}

func TestFindingsNameTheRuleAndItsLine(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		file string
		kind auth.FindingKind
		want string
	}{
		{"\nvolume:get: rule:ask\nask: http://u:secret@x/%(name)s", auth.Refused, "f:3: ask: an http: check"},
		{"{\n\"a\": \"@\",\n\"volume:get\":\n\"https://x\"}", auth.Refused, "f:3: volume:get: an https: check"},
		{"volume:get: \"'x':%(status)s\"", auth.Refused, `f:1: volume:get: the target has no attribute "status"`},
		{"volume:get: role:50%", auth.Refused, "a % must begin"},
		{"volume:get: admin", auth.Refused, `"admin" is not a check`},
		{"volume:get: role:a or", auth.Refused, "the rule ends"},
		{"volume:get: (role:a", auth.Refused, "is not closed"},
		{"volume:get: role:a role:b", auth.Refused, `"role:b" is unexpected`},
		{"volume:get: user_id.x:y", auth.Refused, "is not a kind of check"},
		{"volume:get: " + strings.Repeat("not ", 40) + "role:a", auth.Refused, "deeper than 32"},
		{"volume:get: " + strings.Repeat("role:a or ", 2000) + "role:a", auth.Refused, "longer than"},
		{"admin_api: rule:volume:force_delete", auth.Refused, "f:1: admin_api: rules refer to each other in a circle"},
		{"default: rule:missing\nvolume:get: rule:other", auth.Refused, "f:1: default: rules refer to each other in a circle"},
		{chain(100, "NEXT"), auth.Refused, "more than 32 rules"},
		{chain(30, "NEXT and NEXT and NEXT"), auth.Refused, "more than 4096 checks"},
		{"lockstep:statu: role:a", auth.Refused, "is not known"},
		{"volume:get: [admin]\nvolume:get: [member]", auth.Refused, "f:2: volume:get: the file has this policy twice"},
		{"volume:get: [admin]\nvolume:create: []\nvolume:delete: '@'", auth.Refused, "f:2: volume:create: an empty list"},
		{"group:update_group_snapshot: http://x", auth.NoEffect, "f:1: group:update_group_snapshot has no effect: Lockstep serves no request"},
		{"consistencygroup:create: group:users", auth.NoEffect, "Cinder has no such policy"},
		{"admin_or_owner: '!'", auth.NoEffect, "no policy in use refers to it"},
		{"volume:get: '!'\nvolume:get: '@'", auth.NoEffect, "f:1: volume:get has no effect: f:2 replaces it"},
		{"volume:get: rule:typo", auth.Warning, "rule:typo is not defined"},
		{"volume:get: project_name:x", auth.Warning, "project_name never holds"},
		{"volume:get: []\na: '@'", auth.Warning, "allows everybody"},
		{"volume:get: []", auth.Warning, "allows no caller"},
		{"\nadmin_api: role:root", auth.Warning, "f:2: admin_api: a caller with only the role admin loses lockstep:failovers:create and"},
		{"clusters:update: role:admin", auth.Warning, "only the role operator loses clusters:update"},
		{"volume:failover_host: '!'", auth.Warning, "operator can still fail over"},
	} {
		read := func(string) ([]byte, error) { return []byte(tt.file), nil }
		found, err := auth.CheckPolicies(auth.PolicyFiles{File: "f"}, read)
		if err != nil || strings.Contains(fmt.Sprint(found), "secret") ||
			!slices.ContainsFunc(found, func(f auth.Finding) bool { return f.Kind == tt.kind && strings.Contains(f.String(), tt.want) }) {
			t.Errorf("%.80q: want %s %q, got %.400v, %v", tt.file, tt.kind, tt.want, found, err)
		}
		if _, err := auth.ReadPolicies("f", read); (err != nil) != (tt.kind == auth.Refused) {
			t.Errorf("%.80q: %v", tt.file, err)
		}
	}
}

func TestTheFilesOfADirectoryFollowInOrder(t *testing.T) {
	t.Parallel()
	files := filesOf(t, map[string]string{
		"policy.yaml": "volume:get: '!'\nvolume:delete: rule:who", "policy.d/10": "who: '!'", "policy.d/9.json": `{"who": "role:viewer"}`,
		"policy.d/old/z.yaml": "who: '@'",
	})
	p, err := auth.LoadPolicies(files, os.ReadFile)
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Rules(); !slices.Equal(got["volume:delete"], []string{auth.RoleViewer}) || len(got["volume:get"]) > 0 {
		t.Errorf("got %v and %v", got["volume:delete"], got["volume:get"])
	}
	same := "who: role:viewer # a comment\nvolume:delete: rule:who\nvolume:get: '!'\n"
	if p.Digest() != parsed(t, same).Digest() || p.Digest() == parsed(t, same+"a: '@'").Digest() || parsed(t, "{}").Digest() != "" {
		t.Error("the digest must follow the rules, and nothing else")
	}
	files.Dirs[0] += ".missing"
	if _, err := auth.LoadPolicies(files, os.ReadFile); err == nil {
		t.Error("a missing directory was accepted")
	}
}

func FuzzPolicyRule(f *testing.F) {
	f.Add("role:a and (not rule:other or project_id:%(project_id)s)", "'x':%(user_id)s%%")
	f.Add("rule:volume:get", "rule:admin_api")
	f.Fuzz(func(t *testing.T, rule, other string) {
		load := func(rule string) (*auth.Policies, error) {
			content, _ := json.Marshal(obj{"admin_api": other, "other": other, "volume:get": rule})
			return auth.ParsePolicies("f", content)
		}
		p, err := load(rule)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "f:1: ") {
				t.Errorf("the error has no line: %v", err)
			}
			return
		}
		opposite, err := load("not ( " + rule + " )")
		for _, role := range auth.Roles() {
			if roles := []string{role}; err == nil && p.Allows("volume:get", roles) == opposite.Allows("volume:get", roles) {
				t.Errorf("%s passes %q and its negation alike", role, rule)
			}
		}
	})
}
