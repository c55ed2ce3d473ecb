package web

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"parley/realnet/wire"
)

// wire.d.ts describes the JSON of this file and of frames_json.go to the page's type checker.
//go:generate go run -C ../../tools ./protogen -types ../realnet/web/wire.d.ts -dir ../realnet/wire parley.proto

const (
	maxFrame   = 256 << 10 // bytes from a page: wire.MaxBody fits, in base64
	maxObjects = 128       // in such a frame; three bytes of JSON become hundreds in memory
	maxHistory = 100       // messages in an answer; as JSON they can take six times their size

	// codeBadRequest means that an HTTP or WebSocket request is malformed or is not supported by this server's version.
	// The `why` field contains the reason.
	// Not applied: correct the request. If the web app sent it, upgrade the server or reload the tab.
	codeBadRequest = "E_BAD_REQUEST"
)

type object = map[string]any

func badRequest(err error) object { return object{"code": codeBadRequest, "why": err.Error()} }

func replyJSON(r *wire.Reply) json.RawMessage { return appendReplyJSON(nil, r) }

// decodeFrame reads a ClientFrame in protobuf's JSON form. All its parts become those of device d, whatever they say.
// The page writes a brace within a string as \u007b, so that only objects count.
func decodeFrame(text []byte, d *device) (f *wire.ClientFrame, refused []*wire.Reply, err error) {
	if n := bytes.Count(text, []byte("{")); n > maxObjects {
		return nil, nil, fmt.Errorf("a frame of %d objects, at most %d", n, maxObjects)
	}
	f = &wire.ClientFrame{}
	if err := readFrame(text, f); err != nil {
		return nil, nil, fmt.Errorf("read a frame: %w", err)
	}
	for _, a := range f.GetAttaches() {
		a.Device = d.id()
		a.Secret = d.secret()
	}
	f.Calls = slices.DeleteFunc(f.Calls, func(c *wire.Call) bool {
		err := prepareCall(c, d)
		if err != nil {
			refused = append(refused,
				&wire.Reply{Id: c.GetId(), Class: wire.Class_CLASS_NOT_APPLIED, Code: codeBadRequest, Why: err.Error()})
		}
		return err != nil
	})
	return f, refused, nil
}

// opensDevice says whether a call is the first command of a new device.
func opensDevice(c *wire.Call) bool {
	return c.GetSignup() != nil || c.GetLogin() != nil || c.GetUseReset() != nil || c.GetSignIn() != nil
}

func prepareCall(c *wire.Call, d *device) error {
	if opensDevice(c) { // the secret of a new device is drawn by the server
		return errors.New("signing in is a request to /api/session")
	}
	c.Device = d.id()
	c.Secret = d.secret()
	if h := c.GetHistory(); h != nil {
		h.Limit = min(h.Limit, maxHistory)
	}
	_, _, err := wire.DecodeCall(c)
	return err
}
