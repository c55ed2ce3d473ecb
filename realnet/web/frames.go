package web

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"parley/realnet/wire"
)

// wire.d.ts describes the JSON used by this file and frames_json.go for the web app's type checker.
//go:generate go run -C ../../tools ./protogen -types ../realnet/web/wire.d.ts -dir ../realnet/wire parley.proto

const (
	// maxFrame is the largest frame that a browser may send, in bytes. It has room for wire.MaxBody in base64.
	maxFrame = 256 << 10
	// maxObjects limits the JSON objects in a frame, because three bytes of JSON can take hundreds of bytes in memory.
	maxObjects = 128
	// maxHistory limits the messages in a history response, because JSON escaping can make them six times larger.
	maxHistory = 100

	// codeBadRequest means that an HTTP or WebSocket request is malformed or is not supported by this server's version.
	// The `why` field contains the reason.
	// Not applied: correct the request. If the web app sent it, upgrade the server or reload the tab.
	codeBadRequest = "E_BAD_REQUEST"
)

type object = map[string]any

func badRequest(err error) object { return object{"code": codeBadRequest, "why": err.Error()} }

func replyJSON(r *wire.Reply) json.RawMessage { return appendReplyJSON(nil, r) }

// decodeFrame decodes a browser's ClientFrame from protobuf JSON, and fills in the device's credentials on every call
// and feed subscription. Invalid calls are removed and returned as error replies. The web app escapes braces in strings
// as \u007b, so that counting braces counts only objects.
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

// opensDevice reports whether c is the first command of a new device, such as a sign-up or sign-in.
func opensDevice(c *wire.Call) bool {
	return c.GetSignup() != nil || c.GetLogin() != nil || c.GetUseReset() != nil || c.GetSignIn() != nil
}

func prepareCall(c *wire.Call, d *device) error {
	if opensDevice(c) { // the server must generate a new device's secret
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
