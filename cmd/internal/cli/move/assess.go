package move

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/assess"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/openrc"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	defaultCinderConf = "/etc/cinder/cinder.conf"
	assessTimeout     = time.Hour
	loginTimeout      = 30 * time.Second
	longestRPOTarget  = 30 * 24 * time.Hour
)

type assessFlags struct {
	dump, html, python, cephUser       string
	maxLoss                            time.Duration
	computeHosts, cephKeyrings, probes []string
	configFiles, novaFiles             []string
}

func assessCommand(a *term.App) *cobra.Command {
	var f assessFlags
	cmd := &cobra.Command{
		Use: "assess [CINDER_CONF...]", Short: "Report what a cloud that runs Cinder would lose with a site",
		Long: `Report which volumes and instances would come back if the active site were lost now, how
much data would be lost, and what blocks a migration to Lockstep. The command only reads,
and needs no Lockstep deployment.

Run it on a cinder-volume host, with Cinder's configuration files or directories (default:
/etc/cinder/cinder.conf). To include the instances, source an administrator's openrc file,
and pass --compute-hosts for each site. Cinder calls its primary site "default".

Whatever cannot be measured is "unknown". The exit code is 10 if a volume or an instance is
not protected, else 11 if any is unknown.`,
		Example: "  lockstep assess --html report.html\n  lockstep assess --compute-hosts default=az1 --compute-hosts site-b=az2 -o json",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, paths []string) error {
			timeout := a.TimeoutOr(assessTimeout)
			tooSlow := fmt.Errorf("the assessment has not ended within %s: raise --timeout", timeout)
			ctx, cancel := context.WithTimeoutCause(cmd.Context(), timeout, tooSlow)
			defer cancel()

			report, err := f.assessCloud(ctx, a, paths)
			if err != nil {
				return err
			}
			return f.showReport(a, report)
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&f.html, "html", "", "also write the report as a self-contained page to this `FILE`")
	flags.DurationVar(&f.maxLoss, "rpo", preflight.LongLag, "the RPO target")
	flags.StringArrayVar(&f.computeHosts, "compute-hosts", nil, "a Nova zone or aggregate at a site, as `SITE=NAME`; repeatable")
	flags.StringArrayVar(&f.configFiles, "config-file", nil, "a `FILE` in place of the arguments, as for Cinder; repeatable")
	flags.StringArrayVar(&f.novaFiles, "nova-conf", nil, "a compute host's nova.conf, to learn where Nova keeps its own disks; a `FILE` or directory, repeatable")
	flags.StringVar(&f.cephUser, "ceph-user", "", "read Ceph as this user instead of Cinder's")
	flags.StringArrayVar(&f.cephKeyrings, "ceph-keyring", nil, "the Ceph keyring for a site, as `SITE=FILE`; repeatable")
	flags.StringArrayVar(&f.probes, "probe", nil, "a replication probe for an array, as `BACKEND=PROGRAM`; repeatable")
	flags.StringVar(&f.dump, "dump", "", "read a `FILE` from 'lockstep import reader' instead of the database")
	flags.StringVar(&f.python, "python", "python3", "the Python that runs Cinder")
	return cmd
}

// assessCloud checks the flags, the files and the login before it begins the slow steps.
func (f *assessFlags) assessCloud(ctx context.Context, a *term.App, paths []string) (*assess.Report, error) {
	options, err := f.options()
	if err != nil {
		return nil, err
	}
	options.Progress = func(step string) { a.Err.Line(step + "...") }
	options.Warn = func(text string) { a.Err.Line("warning: " + text) }

	if len(paths) > 0 && len(f.configFiles) > 0 {
		return nil, term.Usage("the order of the files matters: pass all as arguments, or all with --config-file")
	}
	paths = append(paths, f.configFiles...)
	if len(paths) == 0 && f.dump == "" {
		paths = []string{defaultCinderConf}
	}

	options.Files, err = assess.ReadConfiguration(paths)
	if err != nil {
		return nil, err
	}
	options.NovaDisks, err = assess.ReadNovaDisks(f.novaFiles)
	if err != nil {
		return nil, err
	}

	if err := connectToNova(ctx, &options); err != nil {
		return nil, fmt.Errorf("log in to Keystone: %w; to assess only the volumes, unset OS_AUTH_URL and OS_CLOUD", err)
	}

	options.Progress("Reading Cinder's records")
	cloud, err := f.readRecords(ctx, paths)
	if err != nil {
		return nil, err
	}
	report, err := assess.Run(ctx, cloud, options)
	if errors.Is(err, assess.ErrUnknownName) {
		return nil, term.Usage("%v", err)
	}
	return report, err
}

func (f *assessFlags) readRecords(ctx context.Context, paths []string) (*convert.Cloud, error) {
	if f.dump == "" {
		return assess.Python(f.python).ReadCinder(ctx, paths)
	}
	l, err := load(f.dump, nil)
	if err != nil {
		return nil, err
	}
	return l.Cloud, nil
}

func (f *assessFlags) options() (assess.Options, error) {
	o := assess.Options{
		MaxLoss:      f.maxLoss,
		Python:       assess.Python(f.python),
		CephUser:     strings.TrimPrefix(f.cephUser, "client."),
		CephKeyrings: map[string]string{},
		ComputeHosts: map[string][]string{},
		Probes:       map[string]worker.ReplicationProbe{},
	}
	if f.maxLoss < time.Second || f.maxLoss > longestRPOTarget {
		return o, term.Usage("--rpo %s must be between 1s and %s", f.maxLoss, longestRPOTarget)
	}

	addHosts := func(site, name string) { o.ComputeHosts[site] = append(o.ComputeHosts[site], name) }
	addKeyring := func(site, path string) { o.CephKeyrings[site] = path }
	addProbe := func(section, path string) { o.Probes[section] = program.ReplicationProbe(path, section) }
	return o, cmp.Or(
		forEachPair("--compute-hosts", "SITE=NAME", f.computeHosts, addHosts),
		forEachPair("--ceph-keyring", "SITE=FILE", f.cephKeyrings, addKeyring),
		forEachPair("--probe", "BACKEND=PROGRAM", f.probes, addProbe),
		assess.CheckKeyrings(o.CephKeyrings),
		checkPagePath(f.html),
	)
}

func forEachPair(flag, form string, pairs []string, add func(key, value string)) error {
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		if key == "" || value == "" {
			return term.Usage("%s %q must have the form %s", flag, pair, form)
		}
		add(key, value)
	}
	return nil
}

// checkPagePath keeps "--html cinder.conf" from replacing that file.
func checkPagePath(path string) error {
	if path == "" {
		return nil
	}
	if !strings.EqualFold(filepath.Ext(path), ".html") {
		return term.Usage("--html %q must name the page to write, such as report.html", path)
	}
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		return term.Usage("--html %q: %v: create the directory first", path, err)
	}
	return nil
}

// connectToNova sets o.Nova if the environment has a Keystone login.
func connectToNova(ctx context.Context, o *assess.Options) error {
	settings, err := openrc.Find(os.Getenv)
	if settings == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	session, err := settings.Session(ctx)
	if err != nil {
		return err
	}
	o.Nova = openstack.NewNova(openstack.Cloud{
		Session:   func(context.Context) (*gophercloud.ProviderClient, error) { return session, nil },
		Region:    settings.Region(),
		Interface: settings.Interface(),
		Transport: session.HTTPClient.Transport,
		Settings:  "OS_REGION_NAME and OS_INTERFACE",
	}, "")
	return nil
}

func (f *assessFlags) showReport(a *term.App, r *assess.Report) error {
	// The page comes first, because a pager that quits ends this process. Its failure does not hide the summary.
	errPage := f.writePage(r)
	errShow := a.Show(r, func(w *term.Screen) {
		printAssessment(w, r)
		if f.html == "" {
			w.Say("For the full report, add --html report.html or -o json.")
		} else if errPage == nil {
			w.Say("The full report is in " + f.html + ".")
		}
	})
	if err := errors.Join(errPage, errShow); err != nil {
		return err
	}
	return term.ExitForVerdict(r.Verdict)
}

func (f *assessFlags) writePage(r *assess.Report) error {
	if f.html == "" {
		return nil
	}
	var page bytes.Buffer
	if err := r.WritePage(&page); err != nil {
		return err
	}
	if err := atomicfile.Write(f.html, page.Bytes()); err != nil {
		return fmt.Errorf("write the page: %w: give --html another path", err)
	}
	return nil
}
