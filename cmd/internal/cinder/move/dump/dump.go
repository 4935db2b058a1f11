// Package dump reads the file into which read-cinder.py copies Cinder's database. It checks that
// the file is whole and has Cinder's columns, and leaves the meaning of the rows to its callers.
// docs/reference/cinder-dump.md describes the format.
package dump

import (
	_ "embed" // for the script
	"time"
)

const (
	format  = "lockstep-cinder-dump"
	version = 2
)

// The values of [Header.Dialect]. MariaDB also stands for MySQL.
const (
	MariaDB = "mariadb"
	SQLite  = "sqlite"
)

//go:embed read-cinder.py
var script string

// Script returns the Python program that writes a dump.
func Script() string { return script }

// Header is all that a dump says besides its rows.
type Header struct {
	Version  int       `json:"version"`
	Schema   string    `json:"schema"` // Cinder's last migration
	Release  string    `json:"-"`      // the releases of OpenStack with that schema
	Dialect  string    `json:"dialect"`
	Database string    `json:"database"`
	At       time.Time `json:"at"`
	// Config has options of cinder.conf by section and name, if they are set. Of
	// replication_device it has only the backend ids, joined by commas.
	Config map[string]map[string]string `json:"config"`
	// Policy has the policy files, in the order in which Cinder reads them. Version 1 lacks it.
	Policy []PolicyFile `json:"policy,omitempty"`

	Rows    map[string]int `json:"-"` // by table
	Unknown []Unknown      `json:"-"`
	SHA256  string         `json:"-"`
}

// PolicyFile is a file of oslo.policy.
type PolicyFile struct {
	Path    string `json:"path"`
	Content []byte `json:"content"`
}

// Unknown is a table or a column that holds data, and that no migration of Cinder has made.
type Unknown struct {
	Table  string
	Column string // empty for a whole table
	Rows   int    // in which it is not NULL
}

// opening is the first line.
type opening struct {
	Format string `json:"format"`
	Header
}

// marker is a line that begins a table, or else the last line.
type marker struct {
	Table   string         `json:"table,omitempty"`
	Columns []string       `json:"columns,omitempty"`
	Rows    map[string]int `json:"rows,omitempty"`
	SHA256  string         `json:"sha256,omitempty"`
}
