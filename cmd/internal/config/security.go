package config

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
)

// The ways in which users of the API authenticate.
const (
	ModeNoAuth   = "noauth"   // no authentication, as with Cinder's noauth
	ModeTokens   = "tokens"   // tokens from a file
	ModeKeystone = "keystone" // tokens from Keystone
)

// security rejects a configuration that lets other machines connect without
// authentication, unless insecure is set.
func (v *validation) security(c Config) {
	v.together("a PEM file: tls.ca, tls.cert and tls.key come together",
		setting{"tls.ca", c.TLS.CA}, setting{"tls.cert", c.TLS.Cert}, setting{"tls.key", c.TLS.Key})
	v.together("a PEM file: api.cert and api.key come together",
		setting{"api.cert", c.API.Cert}, setting{"api.key", c.API.Key})
	v.check(c.API.Cert == "" || c.TLS.On(), "tls.ca", "", "a PEM file, since api.cert is set")
	v.check(c.Gossip.KeyFile == "" || c.TLS.On(), "tls.ca", "", "a PEM file, since gossip.key_file is set: half of the ports would be unprotected")
	v.check(c.Gossip.KeyFile != "" || !c.TLS.On(), "gossip.key_file", "", "a file of 'lockstep security tls gossip-key create', since tls is set: half of the ports would be unprotected")
	v.auth(c.Auth)

	// Unless insecure is set, a port that other machines can reach needs TLS, and the API also authentication.
	if c.Insecure {
		return
	}
	if c.TLS.On() {
		v.check(c.Auth.Mode != ModeNoAuth || loopback(c.API.Listen), "api.listen", c.API.Listen,
			"a loopback address, as in 127.0.0.1:9776, since auth.mode is noauth; "+
				"'insecure: true' allows any address, on a network where every machine is trusted")
		return
	}
	for _, listen := range []setting{{"api.listen", c.API.Listen}, {"raft.listen", c.Raft.Listen}, {"gossip.listen", c.Gossip.Listen}} {
		v.check(loopback(listen.value), listen.field, listen.value,
			"a loopback address, as in 127.0.0.1:9776, since tls is not set; "+
				"'insecure: true' allows any address, on a network where every machine is trusted")
	}
}

// PolicyFiles returns where the policies come from.
func (a Auth) PolicyFiles() auth.PolicyFiles {
	return auth.PolicyFiles{File: a.Policies, Dirs: a.PolicyDirs, OldDefaults: !a.EnforceNewDefaults}
}

// auth validates how users authenticate.
func (v *validation) auth(a Auth) {
	v.check(!slices.Contains(a.PolicyDirs, ""), "auth.policy_dirs", "", "the path of a directory in each entry")
	v.choice("auth.mode", a.Mode)
	v.check(a.Mode != ModeTokens || a.Tokens != "", "auth.tokens", "", "a file of tokens, since auth.mode is tokens")
	v.check(a.Mode == ModeNoAuth || len(a.Admins) == 0, "auth.admins", strings.Join(a.Admins, ", "), "empty, since auth.mode is not noauth: give administrators the role admin instead")
	if a.Mode != ModeKeystone {
		return
	}

	const section = "auth.keystone."
	k := a.Keystone
	u, err := url.Parse(k.AuthURL)
	shown := k.AuthURL
	if strings.Contains(shown, "@") { // the part before the @ may contain a password
		shown = "..." + shown[strings.LastIndex(shown, "@"):]
	}
	v.check(err == nil && u.Host != "" && u.User == nil && (u.Scheme == "http" || u.Scheme == "https"), section+"auth_url", shown,
		"the base URL of Keystone without a user, as in https://keystone.example.org:5000/v3: username and password_file say who asks")
	v.account(section, k)
	v.check(len(k.ServiceRoles) > 0, section+"service_token_roles", "", "the Keystone roles that only services have, as in [service]")
	v.duration(section+"cache_ttl", k.CacheTTL, 0, time.Hour)
	v.between(section+"cache_size", k.CacheSize, 1, 1_000_000)

	v.roles(section+"roles.", k.Roles, auth.Roles()...)
	// A member sees the volumes of one project, and a system-scoped token has no project.
	v.roles(section+"system_roles.", k.SystemRoles, auth.RoleAdmin, auth.RoleOperator, auth.RoleReader)
}

// account validates how a node logs in to Keystone.
func (v *validation) account(section string, k Keystone) {
	need := func(field string, values ...string) {
		v.check(cmp.Or(values...) != "", section+field, "", "must be set, since auth.mode is keystone")
	}
	if k.CredentialID == "" {
		need("username", k.Username, k.UserID)
		need("user_domain", k.UserDomain, k.UserDomainID, k.UserID)
	}
	if k.CredentialID == "" && k.CredentialName == "" && k.CredentialSecretFile == "" {
		need("password_file", k.PasswordFile)
		need("project", k.Project, k.ProjectID)
		need("project_domain", k.ProjectDomain, k.ProjectDomainID, k.ProjectID)
		return
	}
	v.check(k.CredentialID != "" || k.CredentialName != "", section+"application_credential_id", "",
		"the id of the credential whose secret is set; or set application_credential_name")
	v.check(k.CredentialSecretFile != "", section+"application_credential_secret_file", "", "a file with the secret of the application credential")
	for _, s := range []setting{{"password_file", k.PasswordFile}, {"project_id", k.ProjectID}, {"project_domain_id", k.ProjectDomainID}} {
		v.check(s.value == "", section+s.field, s.value, "empty, since an application credential replaces the password and the project")
	}
}

// roles validates the mapping from Keystone roles to Lockstep roles.
func (v *validation) roles(section string, roles map[string][]string, allowed ...string) {
	for theirs, ours := range roles {
		for i, role := range ours {
			v.check(slices.Contains(allowed, role), section+theirs+"["+strconv.Itoa(i)+"]", role, "one of "+strings.Join(allowed, ", "))
		}
	}
}

// setting is a value with the name of its field.
type setting struct{ field, value string }

// together rejects settings of which only some are set.
func (v *validation) together(allowed string, settings ...setting) {
	if !slices.ContainsFunc(settings, func(s setting) bool { return s.value != "" }) {
		return
	}
	for _, s := range settings {
		v.check(s.value != "", s.field, "", allowed)
	}
}
