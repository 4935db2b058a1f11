package agent

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// emptyPolicies warns of what a failed copy leaves. It is no error, because releases take such a file.
const emptyPolicies = "the file of auth.policies is empty, so the default policies apply: restore it, or write {} into it if you want them"

// policyKeys returns the keys of the configuration that name the files.
func policyKeys(files auth.PolicyFiles) string {
	switch {
	case len(files.Dirs) == 0:
		return "auth.policies"
	case files.File == "":
		return "auth.policy_dirs"
	}
	return "auth.policies and auth.policy_dirs"
}

// readPolicies returns the policies of files, and whether the main file is empty.
func readPolicies(files auth.PolicyFiles) (policies *auth.Policies, empty bool, err error) {
	policies, err = auth.LoadPolicies(files, func(path string) ([]byte, error) {
		content, err := secretfile.Read(path)
		empty = empty || path == files.File && len(bytes.TrimSpace(content)) == 0
		return content, err
	})
	return policies, empty, err
}

// FileWarnings returns what the agent would warn of in the files that [CheckFiles] accepts.
func FileWarnings(cfg config.Config) []string {
	warnings := append(stagingWarnings(cfg), ignoredTokenWarnings(cfg.Auth)...)
	policies, empty, err := readPolicies(cfg.Auth.PolicyFiles())
	if err != nil {
		return warnings
	}
	if empty {
		warnings = append(warnings, cfg.Auth.Policies+": "+emptyPolicies)
	}
	for _, f := range policies.Findings() {
		warnings = append(warnings, f.String())
	}
	return warnings
}

// loadPolicies replaces the policies, unless the files have a mistake.
func (u *users) loadPolicies(files auth.PolicyFiles, logger hclog.Logger) error {
	policies, empty, err := readPolicies(files)
	if err != nil {
		u.refused.Store(&err)
		return err
	}
	u.refused.Store(nil)
	if empty {
		logger.Warn(emptyPolicies, "path", files.File)
	}
	for _, f := range policies.Findings() {
		level, event := hclog.Warn, "policy rule needs attention"
		if f.Kind == auth.NoEffect {
			level, event = hclog.Info, "policy rule has no effect"
		}
		logger.Log(level, event, "rule", f.Rule, "path", f.File, "line", f.Line, "reason", f.Why)
	}
	u.policies.Store(policies)
	return nil
}

// policyCondition returns what other nodes learn of the policies. The log has the whole error.
func (u *users) policyCondition() client.Policies {
	c := client.Policies{Digest: u.policies.Load().Digest()}
	if err := u.refused.Load(); err != nil {
		first, _, _ := strings.Cut((*err).Error(), "\n")
		c.Error = fmt.Sprintf("%.300s", first)
	}
	return c
}
