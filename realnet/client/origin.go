package client

import (
	"context"
	"encoding/hex"
)

// OriginID returns the id that the cluster had when it was founded, in hex. It waits for the first answer of a server.
// Unlike [ServerStatus.ClusterID] it stays the same after a restore. So a link to a message names its cluster by the
// first eight digits, as in https://chat.example/?cluster=1a2b3c4d#/c/7/12.
func (c *Client) OriginID(ctx context.Context) (string, error) {
	if err := c.awaitHello(ctx); err != nil {
		return "", err
	}
	return hex.EncodeToString([]byte(inspect(c, func(c *Client) string { return helloOrigin(c.hello) }))), nil
}
