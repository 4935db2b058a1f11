package testdata

func packed(v *value, a, b, c bool) {
	v.x, v.y = 1, 2
	v.each(func() { v.x++; v.y++ })
	switch {
	case a || b && c:
		x, y := 1, 2
	}
	if v.x++; v.x > 1 {
	}
	if v.x += 2; v.x > 1 {
	}
	switch v.x = v.y; v.x {
	}
}

func plain(v *value, a, b, c bool) (err error) {
	old, kept := 1, 2
	v.x, v.y = v.y, v.x
	v.x, v.y = v.both()
	for i, j := 0, 9; i < j; i, j = i+1, j-1 {
	}
	if got, want := v.x, 1; got != want || (a && b) {
	}
	if v.x, err = v.read(); err != nil {
	}
}
