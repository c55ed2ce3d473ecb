package client

import (
	"context"
	"encoding/hex"
)

// OriginID is the cluster's id in hex or, if it was restored from a backup, that of the first cluster that it descends from.
// Unlike [ServerStatus.ClusterID] it never changes, so links to messages name a cluster by it.
func (c *Client) OriginID(ctx context.Context) (string, error) {
	if err := c.awaitHello(ctx); err != nil {
		return "", err
	}
	return hex.EncodeToString([]byte(inspect(c, func(c *Client) string { return helloOrigin(c.hello) }))), nil
}
