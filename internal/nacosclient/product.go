package nacosclient

import "context"

// IsNactor tells Nactor from Nacos, which the reported version does not. It needs no administrator.
func (c *Client) IsNactor(ctx context.Context) (bool, error) {
	api, err := c.ConfigAPI(ctx)
	return err == nil && api.nactor, err
}
