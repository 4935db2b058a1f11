package ui

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"path"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// asset is a file that pages refer to.
type asset struct {
	content     []byte
	contentType string
	version     string // changes with the content
}

func readAssets() (map[string]asset, error) {
	entries, err := files.ReadDir("assets")
	if err != nil {
		return nil, err
	}
	all := map[string]asset{}
	for _, e := range entries {
		content, err := files.ReadFile("assets/" + e.Name())
		if err != nil {
			return nil, err
		}
		sum := sha256.Sum256(content)
		all[e.Name()] = asset{content: content, contentType: typeOf(e.Name()), version: hex.EncodeToString(sum[:6])}
	}
	return all, nil
}

// typeOf returns the content type of a file. It does not ask the machine, whose tables
// differ.
func typeOf(name string) string {
	types := map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}
	return cmp.Or(types[path.Ext(name)], web.TypeText)
}

// link returns the path of an asset. It names the content, so that browsers can keep it.
func (h *Handlers) link(name string) string {
	return root + "/assets/" + name + "?v=" + h.assets[name].version
}

// showAsset answers GET /ui/assets/{file}.
func (h *Handlers) showAsset(x *web.Exchange) error {
	a, ok := h.assets[x.Param("file")]
	if !ok {
		return web.NewFault(http.StatusNotFound, "There is no file %s.", web.Cut(x.Param("file")))
	}
	protect(x)
	x.Header().Set("Cache-Control", "no-cache")
	if x.Query.Get("v") == a.version {
		x.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	x.Bytes(http.StatusOK, a.contentType, a.content)
	return nil
}
