INSERT INTO users VALUES ('nacos', '$2a$10$hashofnacos', TRUE), ('reader', '$2a$10$hashofreader', TRUE);
INSERT INTO roles VALUES ('nacos', 'ROLE_ADMIN'), ('reader', 'READERS'), ('forgotten', 'READERS');
INSERT INTO permissions VALUES ('READERS', 'dev:*:*', 'r');
INSERT INTO tenant_info (kp, tenant_id, tenant_name, tenant_desc, create_source, gmt_create, gmt_modified) VALUES ('1', 'dev', 'Development', 'd', 'nacos', 1628000000000, 1628000000000);
INSERT INTO group_capacity (group_id, quota, max_size) VALUES ('', 0, 0), ('DEFAULT_GROUP', 300, 0);
INSERT INTO config_info (id, data_id, group_id, tenant_id, content, md5, gmt_create, gmt_modified, src_ip, app_name, c_desc, type) VALUES (7, 'app.yaml', 'DEFAULT_GROUP', '', 'a: 2', '8c6e2b2d4b3c1f6a9d5e7f8091a2b3c4', '2021-08-03 14:00:00', '2021-08-03 14:30:00', '10.0.0.9', 'shop', 'about', 'yaml');
INSERT INTO config_tags_relation (id, tag_name, data_id, group_id, tenant_id) VALUES (7, 'two', 'app.yaml', 'DEFAULT_GROUP', ''), (7, 'one', 'app.yaml', 'DEFAULT_GROUP', '');
INSERT INTO config_info_beta (data_id, group_id, tenant_id, app_name, content, beta_ips, md5, src_ip) VALUES ('app.yaml', 'DEFAULT_GROUP', '', '', 'a: beta', '10.0.0.1,10.0.0.2', '0', '10.0.0.9');
INSERT INTO config_info_tag (data_id, group_id, tenant_id, tag_id, app_name, content, md5, src_ip) VALUES ('app.yaml', 'DEFAULT_GROUP', '', 'blue', '', 'a: blue', '0', '10.0.0.9');
INSERT INTO his_config_info (id, data_id, group_id, tenant_id, app_name, content, md5, gmt_modified, src_ip, op_type) VALUES (0, 'app.yaml', 'DEFAULT_GROUP', '', 'shop', 'a: 1', '0', '2021-08-03 14:00:00', '10.0.0.9', 'I'), (7, 'app.yaml', 'DEFAULT_GROUP', '', 'shop', 'a: 1', '0', '2021-08-03 14:30:00', '10.0.0.9', 'U');
INSERT INTO config_info (data_id, group_id, tenant_id, content) VALUES ('both', 'DEFAULT_GROUP', 'public', 'hidden'), ('both', 'DEFAULT_GROUP', '', 'shown'), ('only', 'DEFAULT_GROUP', 'public', 'of a client that says public');
INSERT INTO config_info (data_id, group_id, tenant_id, content) VALUES ('unreadable', NULL, '', 'x')
