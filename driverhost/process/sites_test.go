package process_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// The sites can be read without a lease and while a driver is open. The open driver
// returns the same sites.
func TestSitesAreReadWithoutALease(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), "")
	read, err := process.NewReader(cfg)
	if err != nil {
		t.Fatal(err)
	}
	check := func(sites []driverhost.SiteReport, err error) {
		t.Helper()
		want := driverhost.SiteReport{
			BackendID: "default", Identity: "s1", Token: driverhost.Token{Epoch: 3, Claim: 9}, InUse: true,
			Since: driverhost.Token{Epoch: 2, Claim: 7}, Volumes: 5,
		}
		if err != nil || len(sites) != 2 || sites[0] != want || sites[1].Error != "no route \ufffd" {
			t.Errorf("sites %+v, %v", sites, err)
		}
	}
	check(read(t.Context()))
	l := leased(ample)
	d, _ := opened(t, cfg, l, nil)
	check(read(t.Context()))
	check(d.Sites(t.Context()))
}

func TestSitesThatCannotBeRead(t *testing.T) {
	t.Parallel()
	read, err := process.NewReader(config(t.TempDir(), `, "why": "no sites"`))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := read(t.Context()); err == nil || !strings.Contains(err.Error(), "no sites") {
		t.Errorf("error %v", err)
	}
	cfg := config(t.TempDir(), "")
	cfg.Command[1] = "exit"
	if read, err = process.NewReader(cfg); err != nil {
		t.Fatal(err)
	}
	if _, err := read(t.Context()); err == nil {
		t.Error("no error from a program that is not a driver")
	}
	cfg.Kill = 0
	if _, err := process.NewReader(cfg); err == nil {
		t.Error("no error for an incomplete configuration")
	}
}

// withoutSites is a plugin that lacks the call Sites, like those of the release df4a9ef.
type withoutSites struct{ plugin.NetRPCUnsupportedPlugin }

func (withoutSites) GRPCServer(*plugin.GRPCBroker, *grpc.Server) error { return nil }

func (withoutSites) GRPCClient(context.Context, *plugin.GRPCBroker, *grpc.ClientConn) (any, error) {
	return nil, errors.ErrUnsupported
}

func serveWithoutSites() {
	plugin.Serve(&plugin.ServeConfig{
		ProtocolVersion: 1, MagicCookieKey: "LOCKSTEP_DRIVER", MagicCookieValue: "serve",
		Plugins: plugin.PluginSet{"driver": withoutSites{}}, GRPCServer: plugin.DefaultGRPCServer,
	})
}

func TestAProgramOfTheFirstProtocolIsRecognised(t *testing.T) {
	t.Parallel()
	cfg := config(t.TempDir(), "")
	cfg.Command[1] = "df4a9ef"
	read, err := process.NewReader(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := read(t.Context()); !errors.Is(err, driverhost.ErrProtocol) || !strings.Contains(err.Error(), "docs/upgrade.md") {
		t.Errorf("got %v, want a refusal that names docs/upgrade.md", err)
	}
}
