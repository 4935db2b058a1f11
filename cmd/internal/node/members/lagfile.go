package members

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

const (
	lagFileName    = "lag-history.json"
	lagFileVersion = 2
	maxLagFile     = 256 << 20 // bytes; a site takes up to 75 KiB
	saveLagsEvery  = 5 * time.Minute
)

var errLagFileTooNew = errors.New("a later release has written it")

// lagFile is the stored form of a node's [lagHistory].
type lagFile struct {
	Version  int                 `json:"version"`
	Clusters map[string]pastLags `json:"clusters"`
}

// KeepLags loads the history of lags from a directory, and saves it there at intervals and when ctx ends.
// The history only informs, so no fault of its file stops the node.
func (m *Members) KeepLags(ctx context.Context, dir string) error {
	path := filepath.Join(dir, lagFileName)
	err := m.loadLags(path)
	isTooNew := errors.Is(err, errLagFileTooNew)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.logger.Warn("lag history not loaded; the other nodes provide theirs", "file", path, "error", err)
	}

	save := func() {
		now := time.Now()
		clusters := m.history.dropExpired(now)
		if isTooNew || len(clusters) == 0 {
			return
		}
		if err := m.saveLags(path, clusters, now); err != nil {
			m.logger.Warn("lag history not saved", "file", path, "error", err)
		}
	}
	for range ticks.Every(ctx, saveLagsEvery) {
		save()
	}
	save()
	return nil
}

func (m *Members) loadLags(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	content, err := io.ReadAll(io.LimitReader(file, maxLagFile))
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}

	// A later version may have other types, which fail to decode but leave the version readable.
	var stored lagFile
	err = json.Unmarshal(content, &stored)
	if stored.Version > lagFileVersion {
		return fmt.Errorf("version %d: %w", stored.Version, errLagFileTooNew)
	}
	if err != nil {
		return fmt.Errorf("damaged: %w", err)
	}
	for cluster, past := range stored.Clusters {
		for site, lags := range past.bySite() {
			m.history.merge(cluster, site, lags, past.Now, (*siteLags).restore)
		}
	}
	return nil
}

func (m *Members) saveLags(path string, clusters []string, now time.Time) error {
	stored := lagFile{Version: lagFileVersion, Clusters: map[string]pastLags{}}
	for _, cluster := range clusters {
		stored.Clusters[cluster] = m.pastOf(cluster, now)
	}
	content, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	return errors.Join(atomicfile.RemoveLeft(filepath.Dir(path), lagFileName), atomicfile.Write(path, content))
}
