package linearizability

import "testing"

// The limit on devices and a new password close the devices that they must, and no others.
func TestDevicesThatOthersClose(t *testing.T) {
	const (
		two   = "d3 login ann = 11 1 0 @13;"
		taken = two + "d4 login! ann = 11 1 0 @14;" // as clients record it: without the device that ends
		three = "d3 login! ann = 11 2 0 @13; d4 login! ann = 11 3 0 @14;"
	)
	for _, test := range []struct {
		meta Meta
		text string
		want Verdict
	}{
		{never0, three + "d1 passwd ! E_NO_SESSION @15; d3 passwd ! E_FENCED @16", Pass},
		{never0, three + "d1 passwd ! E_FENCED @15", Illegal},
		{never0, three + "d3 passwd ! E_NO_SESSION @15", Illegal},
		{never0, three + "d4 passwd! = @15; d3 passwd ! E_NO_SESSION @16", Pass},
		{multi(), two + "d4 login ann ! E_TOO_MANY_DEVICES @14; d3 login ann = 11 1 0 @15", Pass},
		{multi(), two + "d4 login ann = 11 1 0 @14", Illegal},
		{multi(), two + "d4 login! ann>d3 = 11 1 0 @14; d3 passwd ! E_NO_SESSION @15; d1 passwd = @16", Pass},
		{multi(), two + "d4 login! ann>d3 = 11 1 0 @14; d3 passwd = @15", Illegal},
		{multi(), two + "d4 login! ann>d2 = 11 1 0 @14", Illegal},
		{multi(), two + "sub 1 d3 0; d4 login! ann>d3 = 11 1 0 @14; d2 send ann m1 = 11,12#1 @15; phase drained", Pass},
		{multi(), taken + "d3 passwd ! E_NO_SESSION @15; d1 passwd = @16", Pass},
		{multi(), taken + "d3 passwd = @15; d1 passwd ! E_NO_SESSION @16", Pass},
		{multi(), taken + "d3 passwd ! E_NO_SESSION @15", Pass},
		{multi(), two +
			"sub 1 d3 0; d4 login! ann = 11 1 0 @14; d1 passwd = @15; d2 send ann m1 = 11,12#1 @16; phase drained",
			Pass},
		{multi(), taken + "d4 logout = @15; d5 login ann = 11 1 0 @16", Pass},
		{multi(), taken +
			"d1 passwd = @15; d5 login! ann = 11 1 0 @16; d1 passwd ! E_NO_SESSION @17; d3 passwd ! E_NO_SESSION @18",
			Pass},
		{multi(), taken + "d1 passwd = @15; d3 passwd = @16", Illegal},
		{multi(), taken + "d1 passwd ! E_NO_SESSION @15; d3 passwd ! E_NO_SESSION @16", Illegal},
		{multi(), taken + "d3 passwd = @15; d3 passwd ! E_NO_SESSION @16", Illegal},
		{multi(), taken + "d4 passwd ! E_NO_SESSION @15", Illegal},
		{multi(), "d3 login! ann = 11 1 0 @13; d1 passwd ! E_NO_SESSION @14", Illegal},
		{multi(), two + "d1 logout = @14; d4 login ann ! E_TOO_MANY_DEVICES @15", Illegal},
		{multi(), "a: d3 login ann; a info; d4 login ann ! E_TOO_MANY_DEVICES @15", Pass},
		{multi(), two + "d1 passwd! = @14; d3 passwd ! E_NO_SESSION @15; d1 passwd = @16; d2 passwd = @17", Pass},
		{multi(), two + "d1 passwd! = @14; d3 passwd = @15", Illegal},
		{multi(), two + "d2 passwd! = @14; d1 passwd = @15; d3 passwd ! E_NO_SESSION @16", Illegal},
		{multi(), two + "a: d1 passwd!; a info; d3 passwd ! E_NO_SESSION @15", Pass},
		{multi(), two + "sub 1 d3 0; d1 passwd! = @14; d2 send ann m1 = 11,12#1 @15; phase drained", Pass},
	} {
		test.meta.MaxDevices = 2
		for _, meta := range []Meta{test.meta, withoutPositions(test.meta)} {
			if r := checkFile(t, meta, annAndBob+test.text); r.Verdict != test.want {
				t.Errorf("%s, positions %s: want %v, got %v", test.text, meta.Positions, test.want, r)
			}
		}
	}
}
