INSERT INTO `flag` (flag_code, flag_data) VALUES ('trivet_key', '"3cdaee59e357361e1a5ce2bce0f44be08df66334ca06306c35c49437c7ca64ac"')
