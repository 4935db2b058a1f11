package auth_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/auth"
)

func TestARuleOfOsloIsRead(t *testing.T) {
	t.Parallel()
	for value, valid := range map[string]bool{`"rule:admin_api"`: true, "role:admin or role:x": true, "admin": false} {
		_, err := auth.ParsePolicies("f", []byte(`"volume:failover_host": `+value))
		if (err == nil) != valid || !valid && !strings.HasPrefix(err.Error(), "f:1: volume:failover_host: ") {
			t.Errorf("%s: %v", value, err)
		}
	}
}
