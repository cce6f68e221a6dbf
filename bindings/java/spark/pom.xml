<!-- The parent does not list this module, so that other users download no Spark. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>idgen</groupId><artifactId>idgen-parent</artifactId><version>0.3.0</version>
  </parent>
  <artifactId>idgen-spark</artifactId>
  <description>Ids for the rows of a frame in Spark 4</description>
  <dependencies>
    <dependency>
      <groupId>idgen</groupId><artifactId>idgen-rs</artifactId><version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.spark</groupId><artifactId>spark-sql_2.13</artifactId><version>4.3.0</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
