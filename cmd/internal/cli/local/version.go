package local

import (
	"runtime"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// build is the output of the version command.
type build struct {
	Version  string `json:"version"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func versionCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			b := build{Version: a.Release, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
			return a.Show(b, func(w *term.Screen) {
				w.Printf("lockstep %s (%s, %s)\n", b.Version, b.Go, b.Platform)
			})
		},
	}
}
