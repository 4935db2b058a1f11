package process

import (
	"encoding/json"
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// options hold eight secrets. Short values are not hidden, because they occur in other texts.
const options = `{
	"san_login": "lockstep", "san_password": "hunter 2+2", "short_password": "no", "secret_uuid": "0b1c2d3e",
	"targets": [{"api_token": "t0ken"}, {"api_token": "t0ken-of-b"}], "community": "inner circle",
	"pin_password": 20480815, "token_port": 5000, "chap_password": "say \"ah\"", "nas_pwd": "it's \"a\\b"
}`

func TestSecretsInErrors(t *testing.T) {
	t.Parallel()
	c := newCensor([]byte(options), []string{"community"})
	for text, want := range map[string]string{
		"lockstep may not log in with hunter 2+2":      "lockstep may not log in with ***",
		"GET https://array/login?pw=hunter+2%2B2: 403": "GET https://array/login?pw=***: 403",
		"t0ken-of-b and t0ken":                         "*** and ***",
		"https://lockstep:hunter%202%2B2@array: 403":   "https://lockstep:***@array: 403",
		"no answer at port 5000":                       "no answer at port 5000",
		"wrong PIN 20480815":                           "wrong PIN ***",
		`sent {"chap": "say \"ah\""}`:                  `sent {"chap": "***"}`,
		`Command ['login', 'it\'s "a\\b']`:             "Command ['login', '***']",
		"snmp: inner circle":                           "snmp: ***",
		"no secret 0b1c2d3e":                           "no secret 0b1c2d3e",
	} {
		if got := c.Replace(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
	err := c.err(errors.Join(errors.New("hunter 2+2"), fs.ErrNotExist))
	if strings.Contains(err.Error(), "hunter") || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
	if c.err(nil) != nil {
		t.Error("no error became one")
	}
}

// Nodes send their logs to other machines.
func TestSecretsInADriversLog(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	l := quiet{driver: overheard{hclog.New(&hclog.LoggerOptions{Level: hclog.Trace, Output: &log}), newCensor([]byte(options), nil), new(lastLines)}}.Named("driver")
	for _, say := range []func(string, ...any){l.Trace, l.Debug, l.Info, l.Warn, l.Error} {
		say("log in with t0ken", "sent", []any{"hunter 2+2"}, "tries", 3)
	}
	if text := log.String(); strings.Count(text, "log in with ***: sent=\"[***]\" tries=3\n") != 5 {
		t.Errorf("got\n%s", text)
	}
}

// Every text for people loses its secrets. What belongs to the driver stays as it is.
func TestSecretsInResponses(t *testing.T) {
	t.Parallel()
	const said = "t0ken"
	failure := func() *driverpb.Failure { return &driverpb.Failure{Message: said} }
	update := &driverpb.VolumeUpdate{ReplicationExtendedStatus: new(said), ProviderLocation: new("kept")}
	for _, response := range []any{
		&driverpb.Done{Failure: failure()}, &driverpb.OpenResponse{Failure: failure()}, &driverpb.VolumeResponse{Failure: failure()},
		&driverpb.FailoverResponse{Failure: failure(), Volumes: []*driverpb.VolumeResult{{Error: said}, {Error: said, Update: update}}},
		&driverpb.StatsResponse{Problem: failure(), Targets: []*driverpb.TargetStats{{Error: said}}},
		&driverpb.StatsResponse{Replicas: []*driverpb.ReplicaStats{{Error: said}}, SetupFaults: []*driverpb.SetupFault{{Message: said, Remedy: said}}},
		&driverpb.SitesResponse{Failure: failure(), Sites: []*driverpb.Site{{Error: said}}},
		&driverpb.VerifyResponse{Failure: failure(), Problem: said},
		&driverpb.ResyncResponse{Failure: failure(), Note: said},
		&driverpb.ManageableVolumesResponse{Failure: failure(), Volumes: []*driverpb.ManageableVolume{{Unsafe: said}}},
	} {
		newCensor([]byte(options), nil).response(response)
		if text, err := json.Marshal(response); err != nil || strings.Contains(string(text), said) || !strings.Contains(string(text), "***") {
			t.Errorf("%T: %s, %v", response, text, err)
		}
	}
	location := &driverpb.VolumeResponse{Update: &driverpb.VolumeUpdate{ProviderLocation: new("iqn " + said)}}
	newCensor([]byte(options), nil).response(location)
	if got := location.GetUpdate().GetProviderLocation(); got != "iqn "+said {
		t.Errorf("the driver's own data became %q", got)
	}
}
