dt_need (NLOHMANN nlohmann_json)
dt_need (PCRE2 libpcre2-8)
dt_need (YAML yaml-0.1)

dt_library (dt_config
    SOURCES config_builder.c config_convert.c config_layer.c config_order.c
            config_dump.c config_env.c config_flat.c config_format.c config_ini.c
            config_ini_dialects.c config_invisible.c
            config_profiles.c config_json_read.cpp config_json_write.c
            config_keys.c config_properties.c config_reader.c config_scalar.c config_toml_read.c
            config_toml_write.c config_value.c config_yaml_read.c config_yaml_write.c
            config_decimal.c config_repeats.c config_schema.c config_schema_rules.c config_secrets.c
    LINK dt_protocol dt_base64 dt_url dt_base PkgConfig::YAML PkgConfig::PCRE2 PkgConfig::NLOHMANN)

# The programs must run on systems whose C++ library is older than the compiler's, so they contain their own. It is
# hidden from libzmq, which loads the system's. The sanitizers need the shared one.
include (CheckLinkerFlag)
set (own_runtime -static-libstdc++ -static-libgcc LINKER:--exclude-libs=libstdc++.a)
check_linker_flag (CXX "${own_runtime}" DT_HAS_STATIC_LIBSTDCXX)
if (DT_HAS_STATIC_LIBSTDCXX AND NOT DT_SANITIZE)
    target_link_options (dt_config INTERFACE ${own_runtime})
endif ()

# Separate, so that a node does not link libjq.
dt_need_plain (JQ jq jq.h)
find_path (DT_MUSTACHE_INCLUDE mustache.hpp PATH_SUFFIXES kainjow)
if (NOT DT_MUSTACHE_INCLUDE)
    dt_give_up (kainjow/mustache.hpp)
endif ()
dt_library (dt_template SOURCES config_jq.c config_jq_source.cpp config_jq_value.c config_output.c
                                config_template.cpp
            LINK dt_config ${DT_JQ_LIBRARY} m)
target_include_directories (dt_template SYSTEM PRIVATE ${DT_JQ_INCLUDE} ${DT_MUSTACHE_INCLUDE})
