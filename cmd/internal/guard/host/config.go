package host

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/qemu"
)

// Config is the configuration file of a guard. The mode is not here, because the voters must know it.
type Config struct {
	Host       string   `yaml:"host"` // as Nova names it
	Deployment string   `yaml:"deployment"`
	Nodes      []string `yaml:"nodes"` // host:port of APIs; the guard learns of further voters
	TokenFile  string   `yaml:"token_file"`
	CA         string   `yaml:"ca"`
	Insecure   bool     `yaml:"insecure"` // for nodes without TLS
	Watchdog   string   `yaml:"watchdog"` // no default, because opening a device arms it
	Libvirt    string   `yaml:"libvirt"`
	Hook       string   `yaml:"hook"`
	OnFence    []string `yaml:"on_fence"`   // a program and its arguments
	OnReadmit  []string `yaml:"on_readmit"` // likewise; see [Config.StartCommand]
	StateDir   string   `yaml:"state_dir"`
	RunDir     string   `yaml:"run_dir"`

	fileErr error // why the file was not used; see [LoadConfigOrLast]
}

// LoadConfig reads and checks a configuration file. It names a program for root, so it must be private.
func LoadConfig(path string) (Config, error) {
	c := Config{
		TokenFile: "/etc/lockstep-guard/token",
		CA:        "/etc/lockstep-guard/ca.pem",
		Libvirt:   "qemu:///system",
		Hook:      "/etc/libvirt/hooks/qemu.d/lockstep-guard",
		StateDir:  "/var/lib/lockstep-guard",
		RunDir:    "/run/lockstep-guard",
	}

	content, err := secretfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return c, fmt.Errorf("%w: create the file as docs/guards.md describes, or give --config", err)
	}
	if err != nil {
		return c, err
	}

	if err := yamlfile.Unmarshal(path, content, &c); err != nil {
		return c, err
	}
	if err := c.validate(); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

// LoadConfigOrLast is like [LoadConfig], but replaces an invalid file with the configuration that a guard
// has last run with since the boot. Otherwise a typo and a restart of the guard would reset the host.
func LoadConfigOrLast(path string) (Config, error) {
	c, errFile := LoadConfig(path)
	if errFile == nil {
		return c, nil
	}

	// c has the default run_dir unless the file could be decoded that far.
	thisBoot, err := c.bootDirectory()
	if err != nil || !filepath.IsAbs(thisBoot) {
		return c, errFile
	}
	var last Config
	if directory(thisBoot).Load(configFile, &last) != nil || last.validate() != nil {
		return c, errFile
	}
	last.fileErr = errFile
	return last, nil
}

func (c *Config) validate() error {
	switch {
	case c.Host == "":
		return errors.New("host is missing: give the name that Nova has for this compute host")
	case c.Deployment == "":
		return errors.New("deployment is missing: give the name from the nodes' configuration")
	case len(c.Nodes) == 0 || len(c.Nodes) > maxAddresses:
		return fmt.Errorf("nodes has %d entries: give the API addresses of 1 to %d nodes", len(c.Nodes), maxAddresses)
	case !filepath.IsAbs(c.StateDir) || !filepath.IsAbs(c.RunDir) || !filepath.IsAbs(c.TokenFile) || !filepath.IsAbs(c.CA):
		return errors.New("token_file, ca, state_dir and run_dir must be absolute paths")
	}
	for i, address := range c.Nodes {
		if _, port, err := net.SplitHostPort(address); err != nil || port == "" || strings.Contains(address, "/") {
			return fmt.Errorf("nodes[%d] is %q: must be HOST:PORT", i, address)
		}
	}
	return nil
}

// Check returns an error if the file was invalid, or if the watchdog or a program for nova-compute is missing.
// It opens neither. A guard starts without this check, because a failed restart would reset its host.
func (c Config) Check() error {
	if c.fileErr != nil {
		return c.fileErr
	}
	if c.Watchdog != "" {
		if _, err := os.Stat(c.Watchdog); err != nil {
			return fmt.Errorf("watchdog: %w: correct the path, or load the device's driver", err)
		}
	}
	return cmp.Or(checkProgram("on_fence", c.OnFence), checkProgram("on_readmit", c.OnReadmit))
}

func checkProgram(key string, command []string) error {
	if len(command) == 0 {
		return nil
	}
	if _, err := exec.LookPath(command[0]); err != nil {
		return fmt.Errorf("%s: %w: give the program and each argument as separate items", key, err)
	}
	return nil
}

// StartCommand returns the command that undoes on_fence, or nil. Without on_readmit, it derives that from an
// on_fence that stops units or containers.
func (c Config) StartCommand() []string {
	if len(c.OnReadmit) > 0 || len(c.OnFence) < 2 {
		return c.OnReadmit
	}
	program := c.OnFence[0]
	arguments := slices.DeleteFunc(slices.Clone(c.OnFence[1:]), func(word string) bool { return word == "--no-block" })
	hasOtherOptions := slices.ContainsFunc(arguments, func(word string) bool { return strings.HasPrefix(word, "-") })
	if hasOtherOptions || len(arguments) < 2 || (arguments[0] != "stop" && arguments[0] != "kill") {
		return nil
	}
	switch filepath.Base(program) {
	case "systemctl": // the unit may still be stopping
		return append([]string{program, "start", "--no-block"}, arguments[1:]...)
	case "docker", "podman":
		return append([]string{program, "start"}, arguments[1:]...)
	}
	return nil
}

// bootDirectory returns the directory for the records of this boot. A lease is a reading of this boot's
// clock, even if run_dir survives a reboot.
func (c Config) bootDirectory() (string, error) {
	bootID, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", err
	}
	return filepath.Join(c.RunDir, strings.TrimSpace(string(bootID))), nil
}

// Machine returns the real host, and creates the guard's directories. It does not open the watchdog.
func (c Config) Machine(logger hclog.Logger) (Machine, error) {
	thisBoot, err := c.bootDirectory()
	if err != nil {
		return Machine{}, err
	}
	if err := errors.Join(os.MkdirAll(c.StateDir, 0o700), os.MkdirAll(thisBoot, 0o700)); err != nil {
		return Machine{}, err
	}

	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, new(unix.Timespec)); err != nil {
		return Machine{}, fmt.Errorf("read CLOCK_BOOTTIME: %w", err)
	}

	m := Machine{
		Clock:      bootTime,
		Processes:  qemu.NewTable("/proc"),
		Hypervisor: libvirt{uri: c.Libvirt, hook: c.Hook, onFence: c.OnFence, onReadmit: c.StartCommand()},
		Watchdog:   &watchdogDevice{path: c.Watchdog},
		Durable:    directory(c.StateDir),
		Volatile:   directory(thisBoot),
		Logger:     logger,
	}
	if c.fileErr != nil {
		m.configErr = fmt.Errorf("running with the previous configuration until a restart with a valid file: %w", c.fileErr)
	}
	return m, nil
}

func bootTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // Machine has checked that the clock works
	return time.Duration(now.Nano())
}

// lockState keeps a second guard from the state directory until the file is closed.
func (c Config) lockState() (*os.File, error) {
	if err := atomicfile.SyncDir(filepath.Dir(c.StateDir)); err != nil { // the directory may be new
		return nil, err
	}
	dir, err := os.Open(c.StateDir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w: another guard is running", c.StateDir, err), dir.Close())
	}
	return dir, nil
}
