package agent

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/metric"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// inventoryFileName is a cache in the data directory. It may be deleted at any time.
	inventoryFileName = "instances.json"
	// saveInventoryEvery bounds the changes that a node lists again after a crash.
	saveInventoryEvery = 5 * time.Minute
	// inventoryTick is how often the node looks whether the inventory should be saved.
	inventoryTick = 10 * time.Second
)

// keepInventory completes the cloud once the node has a state, and holds the lock of its data directory.
func (c *cloud) keepInventory(dir string, state func() *fsm.State, logger hclog.Logger) {
	if c.nova == nil {
		return
	}
	c.inventory = instances.NewInventory(c.nova, state)
	path := filepath.Join(dir, inventoryFileName)
	file, err := os.Open(path)
	if err == nil {
		err = errors.Join(c.inventory.Load(file), file.Close())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("inventory not loaded; the node lists all instances again", "file", path, "error", err)
	}
}

// runInventory returns the part that keeps the inventory current, and saves it. Only a node with a backend can
// run a recovery, so any other waits for a reader.
func (c *cloud) runInventory(cfg config.Config, logger hclog.Logger) func(context.Context) error {
	return func(ctx context.Context) error {
		if c.inventory == nil {
			<-ctx.Done() // a part that ends stops the node
			return nil
		}
		run := c.inventory.Run
		if len(cfg.Backends) == 0 {
			run = c.inventory.RunOnDemand
		}
		var updates sync.WaitGroup
		updates.Go(func() { run(ctx) })

		var saved instances.InventoryStatus
		for range ticks.Every(ctx, inventoryTick) {
			now := c.inventory.Status()
			if !now.PassedAt.Equal(saved.PassedAt) || now.UpdatedAt.Sub(saved.UpdatedAt) >= saveInventoryEvery {
				saved = now
				saveInventory(c.inventory, cfg.DataDir, logger)
			}
		}
		updates.Wait()
		saveInventory(c.inventory, cfg.DataDir, logger)
		return nil
	}
}

func saveInventory(inventory *instances.Inventory, dir string, logger hclog.Logger) {
	path := filepath.Join(dir, inventoryFileName)
	content, err := inventory.Encode()
	if err == nil && content != nil {
		err = errors.Join(atomicfile.RemoveLeft(dir, inventoryFileName), atomicfile.Write(path, content))
	}
	if err != nil {
		logger.Warn("inventory not saved; a restart will take longer to know the instances", "file", path, "error", err)
	}
}

// inventoryCollector has the metrics of an inventory, which is nil without Nova.
type inventoryCollector struct{ inventory *instances.Inventory }

// Describe implements [prometheus.Collector]. It sends nothing, because a cold inventory has no metrics.
func (inventoryCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (c inventoryCollector) Collect(out chan<- prometheus.Metric) {
	if c.inventory == nil {
		return
	}
	status := c.inventory.Status()
	if status.PassedAt.IsZero() {
		return
	}
	out <- metric.Sample("lockstep_inventory_instances", "Instances in this node's inventory of Nova.", float64(status.Servers))
	out <- metric.Sample("lockstep_inventory_age_seconds", "Time since this node last read Nova's changes. Absent before its first full pass.",
		time.Since(status.UpdatedAt).Seconds())
	out <- metric.Sample("lockstep_inventory_full_pass_age_seconds", "Time since this node last read all instances.",
		time.Since(status.PassedAt).Seconds())
}
