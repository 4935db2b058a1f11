package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/fsm"
)

var (
	addressLine = regexp.MustCompile(`(?m)^export LOCKSTEP_ADDR=\S*`)
	plainWord   = regexp.MustCompile(`^[\w./:,@-]+$`)
)

func (d *Deployment) environment() []byte {
	return fmt.Appendf(nil, `# This is the only copy of an administrator's token. Keep it secret.
%s
export LOCKSTEP_CACERT=%s
export LOCKSTEP_TOKEN=%s
`, exportAddresses(d.Nodes), Quote(filepath.Join(d.dir, authorityDir, caFile)), d.token)
}

// exportAddresses lists the nodes of the primary site last, since a failover is needed when they
// are silent. Witnesses follow the other members, because they know the storage only at second hand.
func exportAddresses(nodes []Node) string {
	var members, witnesses, primary []string
	for _, n := range nodes {
		switch {
		case n.Site == fsm.DefaultBackendID:
			primary = append(primary, n.Address)
		case n.Witness:
			witnesses = append(witnesses, n.Address)
		default:
			members = append(members, n.Address)
		}
	}
	return "export LOCKSTEP_ADDR=" + Quote(strings.Join(slices.Concat(members, witnesses, primary), ","))
}

// updateAddresses rewrites that one line of the environment, unless the operator has moved the file.
func updateAddresses(path string, nodes []Node) error {
	text, err := secretfile.ReadText(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return atomicfile.Write(path, []byte(addressLine.ReplaceAllLiteralString(text, exportAddresses(nodes))+"\n"))
}

// Quote returns text as one word of a shell.
func Quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
