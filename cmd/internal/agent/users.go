package agent

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/reload"
	"github.com/lockstep-storage/lockstep/cmd/internal/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/tlsfiles"
)

// users holds how the API authenticates its users, and what they may do.
type users struct {
	authenticator auth.Authenticator // nil: no authentication
	admin         func(string) bool  // without authentication, reports whether a user is an administrator; nil: everyone is
	policies      atomic.Pointer[auth.Policies]
	sources       []reload.Source
	cloud         cloud // shares the login at Keystone
}

// openUsers reads the files that a configuration names. It does not contact Keystone yet.
func openUsers(node config.Config, logger hclog.Logger) (*users, error) {
	u, cfg := &users{}, node.Auth
	u.policies.Store(auth.DefaultPolicies())
	var errPolicies, errCloud error
	if cfg.Policies != "" {
		load := func() error { return u.loadPolicies(cfg.Policies, logger) }
		if err := load(); err != nil {
			errPolicies = fmt.Errorf("auth.policies: %w", err)
		}
		u.sources = append(u.sources, reload.Source{Name: "policies", Files: []string{cfg.Policies}, Load: load})
	}
	if len(cfg.Admins) > 0 {
		u.admin = func(user string) bool { return slices.Contains(cfg.Admins, user) }
	}
	errAuthenticator := u.openAuthenticator(cfg)
	u.cloud, errCloud = openCloud(node, u.authenticator)
	return u, errors.Join(errPolicies, errAuthenticator, errCloud)
}

func (u *users) openAuthenticator(cfg config.Auth) error {
	switch cfg.Mode {
	case config.ModeTokens:
		tokens, err := auth.OpenTokens(cfg.Tokens, secretfile.Read)
		if err != nil {
			return fmt.Errorf("auth.tokens: %w", err)
		}
		u.authenticator = tokens
		u.sources = append(u.sources, reload.Source{Name: "tokens", Files: []string{cfg.Tokens}, Load: tokens.Load})
	case config.ModeKeystone:
		keystone, err := openKeystone(cfg.Keystone)
		if err != nil {
			return fmt.Errorf("auth.keystone.%w", err)
		}
		u.authenticator = keystone
	}
	return nil
}

// emptyPolicies warns of what a failed copy leaves. It is no error, because releases take such a file.
const emptyPolicies = "the file of auth.policies is empty, so the default policies apply: restore it, or write {} into it if you want them"

func blank(content []byte) bool { return len(bytes.TrimSpace(content)) == 0 }

// FileWarnings returns what the agent would warn of in the files that [CheckFiles] accepts.
func FileWarnings(cfg config.Config) []string {
	warnings := stagingWarnings(cfg)
	if cfg.Auth.Policies == "" {
		return warnings
	}
	if content, err := secretfile.Read(cfg.Auth.Policies); err == nil && blank(content) {
		warnings = append(warnings, cfg.Auth.Policies+": "+emptyPolicies)
	}
	return warnings
}

func (u *users) loadPolicies(path string, logger hclog.Logger) error {
	content, err := secretfile.Read(path)
	if err != nil {
		return err
	}
	policies, err := auth.ParsePolicies(path, content)
	if err != nil {
		return err
	}
	if blank(content) {
		logger.Warn(emptyPolicies, "path", path)
	}
	u.policies.Store(policies)
	return nil
}

func openKeystone(cfg config.Keystone) (*auth.Keystone, error) {
	key, path := "password_file", cfg.PasswordFile
	if cfg.CredentialSecretFile != "" {
		key, path = "application_credential_secret_file", cfg.CredentialSecretFile
	}
	password := func() (string, error) { return secretfile.ReadText(path) }
	if _, err := password(); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	transport := &http.Transport{MaxIdleConnsPerHost: 16}
	if cfg.CA != "" {
		pool, err := tlsfiles.Pool(cfg.CA)
		if err != nil {
			return nil, fmt.Errorf("ca: %w", err)
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
	var roles map[string][]string
	if len(cfg.Roles) > 0 {
		roles = cfg.Roles
	}
	return auth.NewKeystone(auth.KeystoneConfig{
		AuthURL: cfg.AuthURL, PublicURL: cfg.PublicURL, Username: cfg.Username, UserDomain: cfg.UserDomain,
		Project: cfg.Project, ProjectDomain: cfg.ProjectDomain, Password: password,
		UserID: cfg.UserID, UserDomainID: cfg.UserDomainID, ProjectID: cfg.ProjectID, ProjectDomainID: cfg.ProjectDomainID,
		CredentialID: cfg.CredentialID, CredentialName: cfg.CredentialName, ServiceRoles: cfg.ServiceRoles,
		Roles: roles, SystemRoles: cfg.SystemRoles, TTL: cfg.CacheTTL, Size: cfg.CacheSize, HTTP: &http.Client{Transport: transport},
	})
}
