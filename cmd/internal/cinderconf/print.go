package cinderconf

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// maxOutput is the size of the largest configuration that a node reads, in bytes.
const maxOutput = 1 << 20

// ownKeys stands for what the operator adds to the output.
const ownKeys = "node: n\ndeployment: d\ndata_dir: /d\nbootstrap_expect: 1\n"

var (
	// bare matches text that needs no quotes in YAML, unless it is a keyword.
	bare    = regexp.MustCompile(`^([A-Za-z/]([\w./@%:,=+-]*[\w/])?|\d+\.\d+\.\d+\.\d+)$`)
	keyword = regexp.MustCompile(`(?i)^(true|false|null|yes|no|on|off|y|n|nan|inf|infinity)$`)
)

// YAML returns the result as a part of a node's configuration. It fails if a node would refuse it.
func (r Result) YAML() ([]byte, error) {
	out, err := yaml.MarshalWithOptions(r, yaml.IndentSequence(true), yaml.CustomMarshaler(scalar))
	if err != nil {
		return nil, fmt.Errorf("print: %w", err)
	}
	if len(ownKeys)+len(out) > maxOutput {
		return nil, fmt.Errorf("the result is larger than the %d MiB that a node reads: enable fewer backends", maxOutput>>20)
	}
	if _, err := config.Parse("result", append([]byte(ownKeys), out...)); err != nil {
		return nil, fmt.Errorf("a node would refuse the result: %w", err)
	}
	return out, nil
}

// scalar writes text so that it is read back unchanged. The library's own choice of quotes loses
// spaces and line ends.
func scalar(text string) ([]byte, error) {
	if bare.MatchString(text) && !keyword.MatchString(text) {
		return []byte(text), nil
	}
	return []byte(strconv.Quote(text)), nil
}
