// Package archive exports configs to zip archives in Nacos's format, and imports archives made by
// Nacos, by hand or by other tools.
package archive

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"nactor/internal/configs"
)

// The metadata files of an archive. The legacy format has only application names, one per line.
const (
	oldMetadata = ".meta.yml"
	newMetadata = ".metadata.yml"
)

// metadataEntry describes one config in the new format. Nacos supports tags since 3.0 and ignores
// unknown fields; use, effect, schema and encryptedDataKey are Nactor's extensions.
type metadataEntry struct {
	AppName freeText       `yaml:"appName"`
	Tags    freeText       `yaml:"configTags,omitempty"`
	DataID  string         `yaml:"dataId"`
	Desc    freeText       `yaml:"desc,omitempty"`
	Group   string         `yaml:"group"`
	Type    string         `yaml:"type"`
	Use     freeText       `yaml:"use,omitempty"`
	Effect  freeText       `yaml:"effect,omitempty"`
	Schema  freeText       `yaml:"schema,omitempty"`
	Key     freeText       `yaml:"encryptedDataKey,omitempty"`
	Other   map[string]any `yaml:",inline"`
}

// freeText is an attribute that may have any characters.
type freeText string

// MarshalYAML quotes text of several lines. The library would use the block style, and write invalid
// YAML if the text starts with white space.
func (t freeText) MarshalYAML() (any, error) {
	if !strings.Contains(string(t), "\n") {
		return string(t), nil
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: string(t)}, nil
}

type metadata struct {
	Metadata []metadataEntry `yaml:"metadata"`
}

// Packer writes configs to an archive, in the legacy or the new format.
type Packer struct {
	legacy  bool
	entries int
	zip     *zip.Writer
	meta    strings.Builder // encoded entry by entry: the YAML encoder takes kilobytes for each
}

// NewPacker returns a packer that writes to w.
func NewPacker(w io.Writer, legacy bool) *Packer {
	return &Packer{legacy: legacy, zip: zip.NewWriter(w)}
}

// Memory returns how many bytes the packer needs to finish, for the metadata and the directory.
func (p *Packer) Memory() int {
	const entrySize, copies = 256, 3
	return p.entries*entrySize + copies*p.meta.Len()
}

// Add adds a config.
func (p *Packer) Add(c *configs.Config) error {
	if err := p.describe(c); err != nil {
		return fmt.Errorf("pack the metadata of %s: %w", c.Key, err)
	}
	return p.add(entryName(c.Group)+"/"+entryName(c.DataID), c.Content)
}

const metadataHead = "metadata:\n"

// describe adds a config to the metadata.
func (p *Packer) describe(c *configs.Config) error {
	if p.legacy {
		if c.AppName != "" && !strings.ContainsAny(c.AppName, "\r\n=|") { // separators of that format
			p.meta.WriteString(legacyKey(c.Group, c.DataID) + "=" + c.AppName + "\r\n")
		}
		return nil
	}
	b, err := yaml.Marshal(metadata{[]metadataEntry{{
		Group: c.Group, DataID: c.DataID,
		AppName: freeText(c.AppName), Tags: freeText(strings.Join(c.Tags, ",")), Desc: freeText(c.Desc),
		Type: cmp.Or(c.Type, configs.DefaultType), // Nacos rejects the whole archive if a type is missing
		Use:  freeText(c.Use), Effect: freeText(c.Effect), Schema: freeText(c.Schema), Key: freeText(c.KeyOfContent()),
	}}})
	if p.meta.Len() > 0 {
		b = bytes.TrimPrefix(b, []byte(metadataHead))
	}
	p.meta.Write(b)
	return err
}

// entryName escapes a group or data ID for use as a path element: "." or ".." would be extracted
// outside its folder. The escape is unambiguous because config names cannot contain %.
func entryName(name string) string {
	if name == "." || name == ".." {
		return strings.ReplaceAll(name, ".", escapedDot)
	}
	return name
}

const escapedDot = "%2E"

func (p *Packer) add(name, content string) error {
	p.entries++
	f, err := p.zip.Create(name)
	if err == nil {
		_, err = io.WriteString(f, content)
	}
	if err != nil {
		return fmt.Errorf("pack %s: %w", name, err)
	}
	return nil
}

// Close writes the metadata and finishes the archive.
func (p *Packer) Close() error {
	var err error
	switch {
	case !p.legacy:
		err = p.add(newMetadata, cmp.Or(p.meta.String(), "metadata: []\n"))
	case p.meta.Len() > 0:
		err = p.add(oldMetadata, p.meta.String())
	}
	return errors.Join(err, p.zip.Close())
}

// legacyKey returns the key of a config's application name in the legacy format. The last dot of
// the data ID becomes a tilde.
func legacyKey(group, dataID string) string {
	if i := strings.LastIndexByte(dataID, '.'); i >= 0 {
		dataID = dataID[:i] + "~" + dataID[i+1:]
	}
	return group + "." + dataID + ".app"
}
