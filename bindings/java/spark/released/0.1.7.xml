<!-- The coordinates of an earlier release, under which today's jar is installed too. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>idgen</groupId><artifactId>idgen-spark</artifactId><version>0.1.7</version>
  <dependencies>
    <dependency>
      <groupId>idgen</groupId><artifactId>idgen-rs</artifactId><version>0.1.7</version>
    </dependency>
  </dependencies>
</project>
