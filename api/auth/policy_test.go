package auth_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/auth"
)

func TestARuleOfOsloIsNamed(t *testing.T) {
	t.Parallel()
	for value, oslo := range map[string]bool{`"rule:admin_api"`: true, "role:admin or role:x": true, "admin": false} {
		_, err := auth.ParsePolicies("f", []byte(`"volume:failover_host": `+value))
		if err == nil || strings.Contains(err.Error(), "oslo.policy are not read") != oslo {
			t.Errorf("%s: %v", value, err)
		}
	}
}
