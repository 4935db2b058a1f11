//go:build keystone

package keystone_test

import (
	"strings"
)

// emergencySession is the start of a shell that uses the token from 'lockstep init'.
const emergencySession = ". prod/operator.env\n"

// checkWrongPassword changes the service account's password at Keystone, and then changes it back.
func (r *reader) checkWrongPassword() {
	r.Helper()
	r.shell(session + "openstack user set --password another lockstep")
	status := "lockstep status --addr " + r.Nodes[0].API
	r.awaitSuccess(session + status + ` 2>&1 | grep "service account"`)
	r.shell(emergencySession + status + " | grep 401")
	r.shell(session + `openstack user set --password "$(cat keystone-password)" lockstep`)
	r.awaitSuccess(session + status)
}

// checkOutage follows the runbook while Keystone accepts connections and never answers.
func (r *reader) checkOutage() {
	r.Helper()
	r.shell(`kill -STOP "$KEYSTONE_PID"`)
	defer r.shell(`kill -CONT "$KEYSTONE_PID"`)
	r.shell(session + `lockstep status 2>&1 | grep "emergency token"`)

	// A token file under the key that Keystone mode has always ignored stays ignored.
	n := r.Nodes[0]
	config := r.read(n.Config)
	r.reconfigure(n, strings.Replace(config, "emergency_tokens:", "tokens:", 1), "")
	r.shell(emergencySession + "lockstep status --addr " + n.API + ` 2>&1 | grep "Authentication required"`)
	r.awaitSuccess(emergencySession + "lockstep status --addr " + r.Nodes[1].API + ` | grep "no emergency access on node1"`)
	r.reconfigure(n, config, "")

	r.shell(emergencySession + `curl --fail -H "Authorization: Bearer $LOCKSTEP_TOKEN" https://` + n.API + "/metrics")
	unattended := strings.NewReplacer("east/", "prod/", "--wait", "--wait --yes")
	r.Log(r.shell(unattended.Replace(r.commands("runbooks.md", "Keystone is down"))))
	r.awaitSuccess(`grep -rh '"user":"local:admin"' prod/*/data/audit | grep '"failover":'`)
}
