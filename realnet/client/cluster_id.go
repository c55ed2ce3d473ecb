package client

import (
	"context"
	"encoding/hex"
)

// OriginID returns the ID that the cluster had when it was created, in hex. It waits for the first response from a
// server. Unlike [ServerStatus.ClusterID], it doesn't change after a restore, so message links identify their cluster
// by its first eight digits, as in https://chat.example/?cluster=1a2b3c4d#/c/7/12.
func (c *Client) OriginID(ctx context.Context) (string, error) {
	if err := c.awaitHello(ctx); err != nil {
		return "", err
	}
	return hex.EncodeToString([]byte(inspect(c, func(c *Client) string { return helloOrigin(c.hello) }))), nil
}
