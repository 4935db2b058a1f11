package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/network/outbound"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/reload"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// users holds how the API authenticates its users, and what they may do.
type users struct {
	authenticator auth.Authenticator // nil: no authentication
	admin         func(string) bool  // without authentication, reports whether a user is an administrator; nil: everyone is
	policies      atomic.Pointer[auth.Policies]
	refused       atomic.Pointer[error] // why the policy files were not taken last time; nil if they were
	tokens        *auth.Tokens          // nil without a file of tokens
	sources       []reload.Source
	cloud         cloud // shares the login at Keystone
}

// openUsers reads the files that a configuration names. It does not contact Keystone yet.
func openUsers(node config.Config, logger hclog.Logger) (*users, error) {
	u, cfg := &users{}, node.Auth

	u.policies.Store(auth.DefaultPolicies())
	var errPolicies, errCloud error
	files := cfg.PolicyFiles()
	load := func() error { return u.loadPolicies(files, logger) }
	if err := load(); err != nil {
		errPolicies = fmt.Errorf("%s: %w", policyKeys(files), err)
	}
	if files.File != "" || len(files.Dirs) > 0 {
		u.sources = append(u.sources, reload.Source{Name: "policies", Files: append([]string{files.File}, files.Dirs...), Load: load})
	}

	if len(cfg.Admins) > 0 {
		u.admin = func(user string) bool { return slices.Contains(cfg.Admins, user) }
	}

	for _, warning := range ignoredTokenWarnings(cfg) {
		logger.Warn("no emergency access", "reason", warning)
	}

	errAuthenticator := u.openAuthenticator(cfg)
	u.cloud, errCloud = openCloud(node, u.authenticator)
	return u, errors.Join(errPolicies, errAuthenticator, errCloud)
}

func (u *users) openAuthenticator(cfg config.Auth) error {
	switch cfg.Mode {
	case config.ModeTokens:
		tokens, err := u.openTokens(cfg.Tokens)
		if err != nil {
			return fmt.Errorf("auth.tokens: %w", err)
		}
		u.authenticator = tokens
	case config.ModeKeystone:
		var emergency *auth.Tokens
		if cfg.EmergencyTokens != "" {
			var err error
			emergency, err = u.openTokens(cfg.EmergencyTokens)
			if err != nil {
				return fmt.Errorf("auth.emergency_tokens: %w", err)
			}
		}

		keystone, err := openKeystone(cfg.Keystone, emergency)
		if err != nil {
			return fmt.Errorf("auth.keystone.%w", err)
		}
		u.authenticator = keystone
	}
	return nil
}

// openTokens reads a token file, and has it reloaded when it changes.
func (u *users) openTokens(path string) (*auth.Tokens, error) {
	tokens, err := auth.OpenTokens(path, secretfile.Read)
	if err != nil {
		return nil, err
	}
	u.tokens = tokens
	u.sources = append(u.sources, reload.Source{Name: "tokens", Files: []string{path}, Load: tokens.Load})
	return tokens, nil
}

// accessCondition returns what is wrong with the access to a node that uses Keystone.
func (u *users) accessCondition() client.Access {
	keystone, ok := u.authenticator.(*auth.Keystone)
	if !ok {
		return client.Access{}
	}
	access := client.Access{NoEmergencyToken: !keystone.HasEmergencyAccess()}
	if err := keystone.AccountError(); err != nil {
		access.AccountError = err.Error()
	}
	if err := keystone.OutageError(); err != nil {
		access.KeystoneError = err.Error()
	}
	return access
}

const keystoneProbeInterval = 15 * time.Second

// monitorKeystone probes Keystone until ctx ends. Requests with emergency tokens would never reveal an outage.
func (u *users) monitorKeystone(ctx context.Context) error {
	keystone, usesKeystone := u.authenticator.(*auth.Keystone)
	for range ticks.Every(ctx, keystoneProbeInterval) {
		if usesKeystone {
			keystone.Probe(ctx)
		}
	}
	return nil
}

// ignoredTokenWarnings warns of a token file that an operator may take for emergency access.
func ignoredTokenWarnings(cfg config.Auth) []string {
	if cfg.Mode != config.ModeKeystone || cfg.Tokens == "" || cfg.EmergencyTokens != "" {
		return nil
	}
	return []string{"auth.tokens has no effect with Keystone: review the file, and name it in auth.emergency_tokens"}
}

func openKeystone(cfg config.Keystone, emergency *auth.Tokens) (*auth.Keystone, error) {
	key, path := "password_file", cfg.PasswordFile
	if cfg.CredentialSecretFile != "" {
		key, path = "application_credential_secret_file", cfg.CredentialSecretFile
	}

	// Read the secret once now, so that a wrong file shows at the start.
	password := func() (string, error) { return secretfile.ReadText(path) }
	if _, err := password(); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}

	transport, err := outbound.NewTransport(outbound.Options{CAFile: cfg.CA})
	if err != nil {
		return nil, err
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
		EmergencyTokens: emergency,
	})
}
