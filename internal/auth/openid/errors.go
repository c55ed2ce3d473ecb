package openid

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode"

	"parley/core/chat"
)

// codedError is an error with the code that a sign-in returns for it.
type codedError struct {
	code chat.Code
	text string
}

func (f codedError) Error() string { return f.text }

// CodeOf classifies an error from a Client:
//
//	chat.ProofSpent    the provider responded with invalid_grant
//	chat.ProviderAway  the provider gave no usable response, or rejected the client
//	chat.BadProof      a token or proof failed verification
func CodeOf(err error) chat.Code {
	if f, ok := errors.AsType[codedError](err); ok {
		return f.code
	} else if err != nil {
		return chat.BadProof
	}
	return chat.OK
}

func providerUnavailableError(doing string, err error) error {
	return codedError{chat.ProviderAway, fmt.Sprintf("%s: %s", doing,
		strings.ReplaceAll(err.Error(), context.DeadlineExceeded.Error(), "timed out"))}
}

const maxErrorLen = 400 // bytes

// redactForLog shortens an error to one line and redacts the secrets of its request, which some providers echo in their
// responses.
func (c *Client) redactForLog(err error, clientSecret string, others ...string) error {
	if err == nil {
		return nil
	}
	header := base64.StdEncoding.EncodeToString(
		[]byte(url.QueryEscape(c.provider.ClientID) + ":" + url.QueryEscape(clientSecret)),
	)
	var pairs []string
	for _, secret := range append([]string{header, clientSecret}, others...) {
		if secret != "" {
			pairs = append(pairs, secret, "[hidden]", url.QueryEscape(secret), "[hidden]")
		}
	}
	text := strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, strings.NewReplacer(pairs...).Replace(err.Error()))
	if len(text) > maxErrorLen {
		text = strings.ToValidUTF8(text[:maxErrorLen-len("…")], "") + "…"
	}
	if kind := FailureOf(err); kind.IsRejection() {
		return tokenRejection{codedError{CodeOf(err), text}, kind}
	}
	return codedError{CodeOf(err), text}
}
