// Package archive packs configurations into zip archives as Nacos does, and unpacks those that Nacos, people and other
// programs have packed.
package archive

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"nactor/internal/configs"
)

// Files in an archive that say more of the others: of the older form, which has lines of the
// applications alone, and the newer one.
const (
	oldMetadata = ".meta.yml"
	newMetadata = ".metadata.yml"
)

// described is what the newer form says of a configuration. Nacos has tags since 3.0, and passes over what it does
// not know: the last four are for servers like this one.
type described struct {
	AppName string         `yaml:"appName,omitempty"`
	Tags    string         `yaml:"configTags,omitempty"`
	DataID  string         `yaml:"dataId"`
	Desc    string         `yaml:"desc,omitempty"`
	Group   string         `yaml:"group"`
	Type    string         `yaml:"type"`
	Use     string         `yaml:"use,omitempty"`
	Effect  string         `yaml:"effect,omitempty"`
	Schema  string         `yaml:"schema,omitempty"`
	Key     string         `yaml:"encryptedDataKey,omitempty"`
	Other   map[string]any `yaml:",inline"`
}

type metadata struct {
	Metadata []described `yaml:"metadata"`
}

// Packer writes configurations into an archive, in the older or the newer form.
type Packer struct {
	old  bool
	zip  *zip.Writer
	meta metadata
}

// NewPacker returns a packer that writes to w.
func NewPacker(w io.Writer, old bool) *Packer {
	return &Packer{old: old, zip: zip.NewWriter(w), meta: metadata{[]described{}}}
}

// Add adds a configuration.
func (p *Packer) Add(c *configs.Config) error {
	if !p.old || c.AppName != "" && !strings.ContainsAny(c.AppName, "\r\n=|") { // by which Nacos divides the older form
		p.meta.Metadata = append(p.meta.Metadata, described{
			AppName: c.AppName, Tags: strings.Join(c.Tags, ","), DataID: c.DataID, Desc: c.Desc, Group: c.Group,
			Type: cmp.Or(c.Type, configs.DefaultType), // without one, Nacos refuses the whole archive
			Use:  c.Use, Effect: c.Effect, Schema: c.Schema, Key: c.EncryptedDataKey,
		})
	}
	return p.add(entryName(c.Group)+"/"+entryName(c.DataID), c.Content)
}

// entryName returns how a group or a data id is named in an archive. Whoever unpacks one that is named like a folder
// above would write there. Names of configurations have no %.
func entryName(name string) string {
	if name == "." || name == ".." {
		return strings.ReplaceAll(name, ".", escapedDot)
	}
	return name
}

const escapedDot = "%2E"

func (p *Packer) add(name, text string) error {
	f, err := p.zip.Create(name)
	if err == nil {
		_, err = io.WriteString(f, text)
	}
	if err != nil {
		return fmt.Errorf("pack %s: %w", name, err)
	}
	return nil
}

// Close ends the archive.
func (p *Packer) Close() error {
	var err error
	switch {
	case !p.old:
		var b []byte
		if b, err = yaml.Marshal(p.meta); err == nil {
			err = p.add(newMetadata, string(b))
		}
	case len(p.meta.Metadata) > 0:
		var lines strings.Builder
		for _, d := range p.meta.Metadata {
			lines.WriteString(oldName(d.Group, d.DataID) + "=" + d.AppName + "\r\n")
		}
		err = p.add(oldMetadata, lines.String())
	}
	return errors.Join(err, p.zip.Close())
}

// oldName is how the older form names the application of a configuration: the last dot of its data id
// is a tilde.
func oldName(group, dataID string) string {
	if i := strings.LastIndexByte(dataID, '.'); i >= 0 {
		dataID = dataID[:i] + "~" + dataID[i+1:]
	}
	return group + "." + dataID + ".app"
}
