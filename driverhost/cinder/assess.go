// Package cinder embeds the Python program with which `lockstep assess` reads Ceph. The other files of
// this directory host Cinder's drivers, and the packages install them.
package cinder

import (
	"embed"
	"io/fs"
)

//go:embed rbdassess.py rbdcls.py rbdflaws.py rbdlag.py
var cephReader embed.FS

// CephReader returns rbdassess.py and the modules that it imports. The program's input and output may
// change with any release.
func CephReader() fs.FS { return cephReader }
