//go:build badday

package badday_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// ceph is the two clusters of scripts/testenv/ceph. A run kills one, so each run needs its own.
type ceph struct{ dir string }

func newCeph() (storage, error) {
	dir := os.Getenv("LOCKSTEP_CEPH")
	if dir == "" || *runs != 1 {
		return nil, errors.New("each run on Ceph needs its own clusters: use make bad-day-ceph")
	}
	return ceph{dir}, nil
}

func (c ceph) file(site, name string) string {
	return filepath.Join(c.dir, map[string]string{"default": "a", target: "b"}[site], name)
}

func (c ceph) backend() string {
	site := func(id string) string {
		return fmt.Sprintf("%s: {conf: %q, keyring: %q, user: lockstep, pool: volumes}", id, c.file(id, "ceph.conf"), c.file(id, "lockstep.keyring"))
	}
	return fmt.Sprintf("driver: %s-driver-rbd, targets: [%s], options: {sites: {%s, %s}}", *binary, target, site("default"), site(target))
}

// image runs Python with a volume's image, as a client of the site. It returns the output.
func (c ceph) image(site, volume, mode, code string, input []byte, args ...string) ([]byte, error) {
	const opening = `import rados, rbd, sys
with rados.Rados(conffile=sys.argv[1]) as cluster, cluster.open_ioctx("volumes") as pool, rbd.Image(pool, sys.argv[2], read_only=sys.argv[3] == "r") as image:
    `
	ctx, cancel := context.WithTimeout(context.Background(), devcluster.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/usr/bin/python3", append([]string{"-c", opening + code, c.file(site, "ceph.conf"), "volume-" + volume, mode}, args...)...)
	var said bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("image of %s at %s: %w: %s", volume, site, err, &said)
	}
	return out, nil
}

func (c ceph) write(site, volume string, data []byte) error {
	_, err := c.image(site, volume, "w", "image.write(sys.stdin.buffer.read(), 0); image.flush()", data)
	return err
}

const printHead = "sys.stdout.buffer.write(image.read(0, int(sys.argv[4])))"

func (c ceph) replica(volume string, size int) ([]byte, error) {
	// The mark arrives at the end of the first copy.
	return c.image(target, volume, "r", `image.metadata_get("lockstep.whole"); `+printHead, nil, strconv.Itoa(size))
}

func (c ceph) promoted(volume string, size int) ([]byte, error) {
	return c.image(target, volume, "r", printHead, nil, strconv.Itoa(size))
}

func (c ceph) lose() error {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: filepath.Join(c.dir, "control")})
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // the answer says what happened
	_, err = io.WriteString(conn, "kill a\n")
	if err := errors.Join(err, conn.SetDeadline(time.Now().Add(devcluster.Patience))); err != nil {
		return err
	}
	answer, err := io.ReadAll(conn)
	if err == nil && string(answer) != "ok\n" {
		return fmt.Errorf("kill the primary cluster: %s", answer)
	}
	return err
}

func (ceph) holdFile() string { return "" }

func (ceph) promotionLogs() string { return "old site not closed" }
