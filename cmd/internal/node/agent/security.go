package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/notify"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/reload"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/seal"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/webhook"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// security holds the node's certificates and gossip keys.
type security struct {
	certificates *tlsfiles.Certificates // nil: TLS is off
	gossipFile   string
	gossipKeys   [][]byte
	firstKey     seal.First
	logger       hclog.Logger
	failed       *prometheus.GaugeVec // 1 for files whose last reload failed
}

// openSecurity reads the certificates and keys that cfg names.
func openSecurity(cfg config.Config, logger hclog.Logger) (*security, error) {
	s := &security{gossipFile: cfg.Gossip.KeyFile, logger: logger.Named("tls"), failed: prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "lockstep_reload_failed", Help: "1 while the node uses previous files, because it could not read the changed ones.",
	}, []string{"files"})}
	if !cfg.TLS.On() {
		return s, nil
	}

	var errCertificates, errKeys, errFirst error
	s.certificates, errCertificates = OpenCertificates(cfg)
	s.gossipKeys, errKeys = tlsfiles.ReadGossipKeys(s.gossipFile)
	if errKeys != nil {
		errKeys = fmt.Errorf("gossip.key_file: %w", errKeys)
	}
	s.firstKey, errFirst = seal.ReadFirst(cfg.TLS.Key)
	return s, errors.Join(errCertificates, errKeys, errFirst)
}

// OpenCertificates reads the certificates that the agent of cfg uses. The agent cannot change the configured files,
// so it keeps a renewed certificate in its data directory. Several runbooks empty that directory, so a spare copy
// is kept with the state backups.
func OpenCertificates(cfg config.Config) (*tlsfiles.Certificates, error) {
	paths := tlsfiles.Paths{
		CA: cfg.TLS.CA, Cert: cfg.TLS.Cert, Key: cfg.TLS.Key, APICert: cfg.API.Cert, APIKey: cfg.API.Key,
		Renewed: filepath.Join(cfg.DataDir, "renewed.pem"),
	}
	if dir := cfg.Snapshots.Directory; dir != "" {
		paths.Spare = filepath.Join(dir, cfg.Deployment+"@"+cfg.Node+".pem")
	}
	return tlsfiles.Open(paths, cfg.Deployment, cfg.Node)
}

// shownKey returns [raftnode.Config].ShownKey.
func (s *security) shownKey() func(string) string {
	if s.certificates == nil {
		return nil
	}
	return s.certificates.ShownKey
}

// renewer returns the function that takes a renewed certificate, or nil without TLS.
func (s *security) renewer() func([]byte) error {
	if s.certificates == nil {
		return nil
	}
	return func(certificate []byte) error {
		if err := s.certificates.Take(certificate); err != nil {
			return err
		}
		s.keepSpare()
		return nil
	}
}

// keepSpare copies a renewed certificate to the state backups. It also runs in each round of state backups, because
// their directory may become available later.
func (s *security) keepSpare() {
	if s.certificates == nil {
		return
	}
	if err := s.certificates.KeepSpare(); err != nil {
		s.logger.Warn("renewed certificate not copied to the backups", "error", err)
	}
}

// CheckFiles reads the files that cfg names, as [Run] does at its start, and looks for the
// driver programs. It returns every problem, with the field that names the file. The files
// must be readable for the user of this process, which should therefore be the agent's.
func CheckFiles(cfg config.Config) error {
	_, errSecurity := openSecurity(cfg, hclog.NewNullLogger())
	_, errUsers := openUsers(cfg, hclog.NewNullLogger())
	errs := []error{errSecurity, errUsers, webhook.Check(cfg.Webhooks), notify.Check(cfg.Notifications)}
	if len(cfg.Backends) > 0 { // a witness runs no hook, and may share that section with the other nodes
		errs = append(errs, program.Check(cfg.Steps))
	}
	if cfg.Traces.CA != "" {
		if _, err := tlsfiles.Pool(cfg.Traces.CA); err != nil {
			errs = append(errs, fmt.Errorf("traces.ca: %w", err))
		}
	}

	for _, backend := range cfg.Backends {
		options, err := Options(backend)
		if err == nil {
			err = checkWrapper(backend, options)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("backend %s: %w", backend.Name, err))
		}

		if backend.Driver == config.DriverFile {
			continue
		}
		if err := program.Startable(backend.Driver); err != nil {
			errs = append(errs, fmt.Errorf("backend %s: driver: %w", backend.Name, err))
		}

		if backend.ReplicationProbe == "" {
			continue
		}
		if err := program.Startable(backend.ReplicationProbe); err != nil {
			errs = append(errs, fmt.Errorf("backend %s: replication_probe: %w", backend.Name, err))
		}
	}
	return errors.Join(errs...)
}

// forRaft returns an untyped nil without certificates. A nil *tlsfiles.Certificates in
// the interface would not compare equal to nil.
func (s *security) forRaft() raftnode.Certificates {
	if s.certificates == nil {
		return nil
	}
	return s.certificates
}

func (s *security) forAPI() api.Certificates {
	if s.certificates == nil {
		return nil
	}
	return s.certificates
}

// listener adds TLS to the API's listener, if TLS is on.
func (s *security) listener(l net.Listener) net.Listener {
	if s.certificates == nil {
		return l
	}
	return tls.NewListener(l, s.certificates.API())
}

// sources returns the files to reload when they change.
func (s *security) sources(process *raftnode.Process) []reload.Source {
	if s.certificates == nil {
		return nil
	}
	return []reload.Source{
		{Name: "certificates", Files: s.certificates.Files(), Load: s.certificates.Load},
		{Name: "gossip keys", Files: []string{s.gossipFile}, Load: func() error {
			keys, err := tlsfiles.ReadGossipKeys(s.gossipFile)
			if err != nil {
				return err
			}
			return process.SetGossipKeys(keys)
		}},
	}
}

// addTo adds the parts that reload sources and warn of certificates that expire.
func (s *security) addTo(parts *lifecycle, sources []reload.Source, logger hclog.Logger) {
	parts.add("files", s.watchFiles(logger, sources))
	parts.add("expiry", s.warnOfExpiry)
}

// watchFiles returns the part of the node that reloads sources when their files change or on
// SIGHUP. It catches the signal at once: systemd may send it as soon as any part reports
// that the node has started, and it would end the process.
func (s *security) watchFiles(logger hclog.Logger, sources []reload.Source) func(context.Context) error {
	for i, source := range sources {
		failed := s.failed.WithLabelValues(source.Name)
		sources[i].Load = func() error {
			err := source.Load()
			failed.Set(0)
			if err != nil {
				failed.Set(1)
			}
			return err
		}
	}

	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	return func(ctx context.Context) error {
		defer signal.Stop(hangups)
		return reload.New(reload.Interval, logger.Named("files"), sources...).Run(ctx, hangups)
	}
}

const (
	// expiryWarning is how long before a certificate expires the node begins to log
	// warnings.
	expiryWarning = advice.CertificateNotice * 24 * time.Hour
	expiryEvery   = 12 * time.Hour
)

// warnOfExpiry regularly logs certificates that will expire soon, until ctx ends.
func (s *security) warnOfExpiry(ctx context.Context) error {
	tick := time.NewTicker(expiryEvery)
	defer tick.Stop()
	for {
		if s.certificates != nil {
			s.logExpiries(time.Now())
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *security) logExpiries(now time.Time) {
	for _, e := range s.certificates.Expiries() {
		if left := e.Until.Sub(now); left < expiryWarning {
			s.logger.Warn("certificate expires soon", "use", e.Use, "path", e.Path,
				"until", e.Until.UTC().Format(time.RFC3339), "days", int(left.Hours()/24))
		}
	}
}

var _ prometheus.Collector = (*security)(nil)

// Describe implements [prometheus.Collector].
func (s *security) Describe(ch chan<- *prometheus.Desc) {
	ch <- expiryDesc()
	s.failed.Describe(ch)
}

// Collect implements [prometheus.Collector].
func (s *security) Collect(ch chan<- prometheus.Metric) {
	s.failed.Collect(ch)
	if s.certificates == nil {
		return
	}
	for _, e := range s.certificates.Expiries() {
		ch <- prometheus.MustNewConstMetric(expiryDesc(), prometheus.GaugeValue, float64(e.Until.Unix()), e.Use)
	}
}

func expiryDesc() *prometheus.Desc {
	return prometheus.NewDesc("lockstep_tls_not_after_timestamp_seconds", "Unix time at which the certificate in use expires: ca, node or api.", []string{"use"}, nil)
}
