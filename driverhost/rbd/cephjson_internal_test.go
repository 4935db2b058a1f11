package rbd

import "testing"

func TestAnAnswerOfCephMayHaveNumbersThatAreNotFinite(t *testing.T) {
	const raw = `[{"read_balance":{"score_acting":inf,"score_stable":-nan,"raw":[-inf,nan]},"pool_name":"a \"b\":inf, nan","quota_max_bytes":7}]`
	var pools []struct {
		Name  string `json:"pool_name"`
		Quota int    `json:"quota_max_bytes"`
	}
	err := decodeCephJSON([]byte(raw), &pools)
	if err != nil || len(pools) != 1 || pools[0].Name != `a "b":inf, nan` || pools[0].Quota != 7 {
		t.Errorf("got %+v, %v", pools, err)
	}
	if err := decodeCephJSON([]byte(`[{"pool_name":infinite}]`), &pools); err == nil {
		t.Error("other invalid JSON is accepted")
	}
}
